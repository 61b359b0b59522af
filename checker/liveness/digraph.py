"""A directed graph stored as edge arrays sorted by source, with graph searches from scipy.

scipy is imported on first use, because it loads slowly and the compiled engine needs it only to report a violation.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray

from ...model.structs import Struct

if TYPE_CHECKING:
    from scipy.sparse import csr_matrix

Numbers = NDArray[np.int64]
BoolArray = NDArray[np.bool_]


class Digraph(Struct, frozen=False):
    """A graph with nodes 0 to `size` - 1. Edge i runs from `sources[i]` to `targets[i]`, and `sources` is sorted."""

    size: int
    sources: Numbers
    targets: Numbers

    @staticmethod
    def of(size: int, sources: Numbers, targets: Numbers) -> tuple[Digraph, Numbers]:
        """Build a graph from unsorted edges. Also return the original index of each of its edges."""
        order = np.argsort(sources, kind="stable")
        return Digraph(size, sources[order], targets[order]), order

    def _matrix(self, edges: BoolArray | slice) -> csr_matrix:
        from scipy.sparse import csr_matrix

        sources, targets = self.sources[edges], self.targets[edges]
        starts = np.zeros(self.size + 1, np.int64)
        np.cumsum(np.bincount(sources, minlength=self.size), out=starts[1:])
        return csr_matrix((np.ones(len(targets), np.int8), targets, starts), shape=(self.size, self.size))

    def components(self, edges: BoolArray) -> tuple[int, Numbers]:
        """Return the number of strongly connected components over the given edges, and each node's component."""
        from scipy.sparse.csgraph import connected_components

        count, labels = connected_components(self._matrix(edges), directed=True, connection="strong")
        return count, labels

    def breadth_first(self, start: int, edges: BoolArray | slice = slice(None)) -> tuple[Numbers, Numbers]:
        """Search breadth first from `start`. Return the nodes in the order reached, and the predecessor of each."""
        from scipy.sparse.csgraph import breadth_first_order

        return breadth_first_order(self._matrix(edges), start, directed=True, return_predecessors=True)
