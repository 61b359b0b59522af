// Random simulation. For a given seed, it produces the same behaviours as the interpreter, on any number of workers.
#pragma once

int simulation_main();
