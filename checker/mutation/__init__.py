"""Mutation testing: changes the actions of a specification, and checks whether its models notice."""
