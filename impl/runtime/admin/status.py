"""Collects the status of every member, also of those that the cluster file lacks."""

from __future__ import annotations

import asyncio
from typing import Any

from ..client import Client
from ..errors import ServiceError
from ..protocol import ServiceClient

ANSWER_SECONDS = 2.0


async def statuses(client: ServiceClient) -> list[dict[str, Any]]:
    """Return a status for each listed node and each member that they know. A silent one has `name` and `error`."""
    found: dict[str, dict[str, Any]] = {}
    tried: set[tuple[str, str]] = set()
    names = list(client.nodes)
    while names:
        found.update(zip(names, await asyncio.gather(*[_ask(client, name) for name in names]), strict=True))
        if not isinstance(client, Client):  # The members of a Byzantine cluster are fixed, and may lie.
            break
        names = []
        for status in list(found.values()):
            for name in (*status.get("voters", ()), *status.get("learners", ())):
                known = found.setdefault(name, {"name": name, "error": f"the cluster file has no address of {name}"})
                address = status.get("addresses", {}).get(name)
                if address and "error" in known and name not in names and (name, address) not in tried:
                    tried.add((name, address))
                    before = client.nodes.get(name)
                    client.add_node(name, address)
                    if client.nodes[name] != before:
                        names.append(name)
    return list(found.values())


async def _ask(client: ServiceClient, name: str) -> dict[str, Any]:
    try:
        return await client.status(name, ANSWER_SECONDS)
    except ServiceError as error:
        return {"name": name, "error": str(error)}
