"""What all engines share: their interface, the parameters of a check, and requests to stop."""
