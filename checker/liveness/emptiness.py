"""Searches for fair cycles by computing strongly connected components and removing edges that no fair cycle can use.

A component meets a recurrent condition if one of its edges does. If it lacks the response of a Streett pair, a fair
cycle in it must avoid the pair's requests. Those edges are removed, and the remaining components are examined in turn.
"""

from __future__ import annotations

import numpy as np

from ...model.structs import Struct
from .digraph import BoolArray, Numbers
from .product import Product


class FairComponents(Struct, frozen=False):
    """Fair components: `edges` marks the edges within them, and `labels` gives each node's component."""

    edges: BoolArray
    labels: Numbers


def fair_components(product: Product, allowed: BoolArray) -> FairComponents | None:
    """Return components of allowed edges in which a cycle through all edges is fair, or None if there are none."""
    digraph = product.digraph
    alive = product.lasting & allowed
    while alive.any():
        count, labels = digraph.components(alive)
        alive &= labels[digraph.sources] == labels[digraph.targets]
        component = labels[digraph.sources]

        def among(edges: BoolArray, component: Numbers = component, count: int = count) -> BoolArray:
            """Mark the components that contain at least one of these edges."""
            found = np.zeros(count, bool)
            found[component[edges]] = True
            return found

        usable = among(alive)
        for condition in product.recurrent:
            usable &= among(alive & condition)
        fair = usable.copy()
        removed = ~usable[component]
        for request, response in product.pairs:
            lacking = among(alive & request) & ~among(alive & response)
            fair &= ~lacking
            removed |= lacking[component] & request
        if fair.any():
            return FairComponents(alive & fair[component], labels)
        alive &= ~removed
    return None
