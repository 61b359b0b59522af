"""The commands of the simulator and of services."""
