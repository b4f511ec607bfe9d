"""Adapts the manual's code blocks to MkDocs. .mkdocs.yml loads this file."""

import re
import textwrap

FENCED_BLOCK = re.compile(r"^( *```\w*)[^\n]*(\n.*?^ *```)", re.MULTILINE | re.DOTALL)


def on_page_markdown(markdown: str, **_: object) -> str:
    """Removes indentation, and the words after a block's language. Unlike GitHub, MkDocs accepts neither."""
    return FENCED_BLOCK.sub(lambda block: textwrap.dedent(block[1] + block[2]), markdown)
