// Random simulation. For a given seed, it produces the same behaviours as the interpreter, on any number of workers.
#pragma once

// Run a simulation. The arguments are: `simulate`, the number of workers, the number of the first behaviour, the number
// of behaviours, their maximum number of steps, the seed, whether to check for deadlock, and whether the specification
// has already asked to end the run.
int simulation_main(int count, char** arguments);
