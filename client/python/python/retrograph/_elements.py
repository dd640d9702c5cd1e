"""Nodes, relationships and paths, with the attribute names of Neo4j's driver."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any


class Element(Mapping[str, Any]):
    """A mapping of properties with an element id. Elements are equal if their ids are, whatever their versions."""

    __slots__ = ("_properties", "element_id")

    def __init__(self, element_id: str, properties: dict[str, Any]) -> None:
        self.element_id = element_id
        self._properties = properties

    def __getitem__(self, name: str) -> Any:
        return self._properties[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._properties)

    def __len__(self) -> int:
        return len(self._properties)

    def __bool__(self) -> bool:
        return True

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Element) and type(other) is type(self) and other.element_id == self.element_id

    def __hash__(self) -> int:
        return hash(self.element_id)


class Node(Element):
    """A node as the query saw it."""

    __slots__ = ("labels",)

    def __init__(self, element_id: str, labels: Iterable[str], properties: dict[str, Any]) -> None:
        super().__init__(element_id, properties)
        self.labels = frozenset(labels)

    def __repr__(self) -> str:
        return f"<Node element_id={self.element_id!r} labels={sorted(self.labels)} properties={self._properties}>"


class Relationship(Element):
    """A relationship as the query saw it. Its nodes have labels and properties only if the same row returns them too."""

    __slots__ = ("end_node", "start_node", "type")

    def __init__(self, element_id: str, type: str, start_node: Node, end_node: Node, properties: dict[str, Any]) -> None:
        super().__init__(element_id, properties)
        self.type = type
        self.start_node = start_node
        self.end_node = end_node

    @property
    def nodes(self) -> tuple[Node, Node]:
        """The start node and the end node."""
        return self.start_node, self.end_node

    def __repr__(self) -> str:
        ends = self.start_node.element_id, self.end_node.element_id
        return f"<Relationship element_id={self.element_id!r} type={self.type!r} nodes={ends} properties={self._properties}>"


class Path:
    """Nodes in the order of a walk, and the relationships between them. Its length and iteration are the relationships'."""

    __slots__ = ("nodes", "relationships")

    def __init__(self, nodes: Iterable[Node], relationships: Iterable[Relationship]) -> None:
        self.nodes = tuple(nodes)
        self.relationships = tuple(relationships)
        link((*self.nodes, *self.relationships))

    @property
    def start_node(self) -> Node:
        """The first node."""
        return self.nodes[0]

    @property
    def end_node(self) -> Node:
        """The last node."""
        return self.nodes[-1]

    def __iter__(self) -> Iterator[Relationship]:
        return iter(self.relationships)

    def __len__(self) -> int:
        return len(self.relationships)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Path) and (other.nodes, other.relationships) == (self.nodes, self.relationships)

    def __hash__(self) -> int:
        return hash((self.nodes, self.relationships))

    def __repr__(self) -> str:
        return f"<Path start={self.start_node!r} end={self.end_node!r} size={len(self)}>"


_HOLDERS = frozenset({Node, Relationship, Path, list, dict})


def may_hold_elements(values: Iterable[Any]) -> bool:
    """Rules out plain values without a loop in Python."""
    return not _HOLDERS.isdisjoint(map(type, values))


def elements(values: Iterable[Any]) -> Iterator[Node | Relationship]:
    """The nodes and relationships among the values, at any depth."""
    for value in values:
        if isinstance(value, (Node, Relationship)):
            yield value
        elif isinstance(value, Path):
            yield from value.nodes
            yield from value.relationships
        elif isinstance(value, list) and may_hold_elements(value):
            yield from elements(value)
        elif isinstance(value, dict):
            yield from elements(value.values())


def link(values: Iterable[Any]) -> None:
    """Gives the relationships among the values those of their nodes that are among them too."""
    found = list(elements(values))
    nodes = {element.element_id: element for element in found if isinstance(element, Node)}
    for element in found:
        if isinstance(element, Relationship):
            element.start_node = nodes.get(element.start_node.element_id, element.start_node)
            element.end_node = nodes.get(element.end_node.element_id, element.end_node)
