"""Structured logging: each record has a fixed text, and its variable data in fields."""

from __future__ import annotations

import logging
from collections.abc import Mapping, MutableMapping
from typing import Any

LOGGER = logging.getLogger("comitia.runtime")
# A program sees these records only if it configures logging.
LOGGER.addHandler(logging.NullHandler())


class Log(logging.LoggerAdapter[logging.Logger]):
    """The log of one member or client, which adds `fields` to the `extra` of every record."""

    def __init__(self, **fields: object) -> None:
        super().__init__(LOGGER, fields)

    def process(self, msg: Any, kwargs: MutableMapping[str, Any]) -> tuple[Any, MutableMapping[str, Any]]:
        more = kwargs.get("extra")
        kwargs["extra"] = {**(self.extra or {}), **(more if isinstance(more, Mapping) else {})}
        return msg, kwargs


def write_logs(kind: str, level: str) -> None:
    """Log to standard error. `kind` is text, or json for one object per line."""
    import structlog  # pyright: ignore[reportMissingImports]

    shared: list[structlog.typing.Processor] = [
        structlog.stdlib.add_log_level,
        structlog.stdlib.ExtraAdder(),
        structlog.processors.TimeStamper("iso"),
    ]
    last: structlog.typing.Processor = structlog.dev.ConsoleRenderer(colors=False)
    if kind == "json":
        shared.append(structlog.processors.format_exc_info)
        last = structlog.processors.JSONRenderer(ensure_ascii=False)
    formatter = structlog.stdlib.ProcessorFormatter(
        foreign_pre_chain=shared, processors=[structlog.stdlib.ProcessorFormatter.remove_processors_meta, last]
    )
    handler = logging.StreamHandler()
    handler.setFormatter(formatter)
    logging.basicConfig(level=level.upper(), handlers=[handler])
