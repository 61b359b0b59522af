"""The compiled engine: a Problem translated to C++, compiled, and run as a process of its own.

generate/   writes the C++ for one model, and `optimise/` decides where that code may take shortcuts
toolchain/  compiles it, links it with the runtime, and caches the result
runtime/    is the C++ that all models share: values, the search and the liveness check
driver/     runs the executable, and turns its answer into a result
external/   keeps the states on disk, or on several machines, if they do not fit in memory
"""
