"""The breadth-first search that keeps its states on disk, on one machine or several."""
