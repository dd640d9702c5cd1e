"""GraphML, as NetworkX, APOC and yEd write it."""
from typing import Any

import networkx as nx

from .graph import node, nodes, relationship
from .importer import Importer

APOC = """<?xml version="1.0" encoding="UTF-8"?>
<graphml xmlns="http://graphml.graphdrawing.org/xmlns">
<key id="name" for="node" attr.name="name" attr.type="string"/>
<key id="born" for="node" attr.name="born" attr.type="long"/>
<key id="labels" for="node" attr.name="labels" attr.type="string"/>
<key id="label" for="edge" attr.name="label" attr.type="string"/>
<key id="roles" for="edge" attr.name="roles" attr.type="string" attr.list="string"/>
<graph id="G" edgedefault="directed">
<edge id="e0" source="n0" target="n1" label="ACTED_IN"><data key="label">ACTED_IN</data><data key="roles">["Neo"]</data></edge>
<node id="n0" labels=":Actor:Person"><data key="labels">:Actor:Person</data><data key="born">1964</data></node>
<node id="n1" labels=":Movie"><data key="labels">:Movie</data><data key="name"><![CDATA[<Matrix>]]> &amp; &#233;</data></node>
</graph>
</graphml>
"""

YED = """<graphml xmlns="http://graphml.graphdrawing.org/xmlns" xmlns:y="http://www.yworks.com/xml/graphml">
<key for="node" id="d6" yfiles.type="nodegraphics"/>
<key for="edge" id="d10" yfiles.type="edgegraphics"/>
<graph edgedefault="directed" id="G">
<node id="n0"><data key="d6"><y:ShapeNode><y:Geometry x="1" y="2"/>
<y:NodeLabel>Alder &amp; Co<y:LabelModel><y:SmartNodeLabelModel distance="4.0"/></y:LabelModel></y:NodeLabel>
</y:ShapeNode></data></node>
<node id="n1"><data key="d6"><y:ShapeNode><y:NodeLabel hasText="false"/></y:ShapeNode></data></node>
<edge source="n0" target="n1"><data key="d10"><y:PolyLineEdge><y:EdgeLabel>owns</y:EdgeLabel></y:PolyLineEdge></data></edge>
</graph>
</graphml>
"""


def elements(graph: Any, label: str, type_name: str) -> list[str]:
    ends = {name: node(label, {"id": str(name), **data}) for name, data in graph.nodes(data=True)}
    return [*ends.values(), *(relationship(ends[a], type_name, data, ends[b]) for a, b, data in graph.edges(data=True))]


def test_karate_club(importer: Importer) -> None:
    graph = nx.karate_club_graph()
    for name in ("k.graphml", "k.graphml.gz"):
        nx.write_graphml(graph, importer.folder / name)
        importer.load(f"graphml {name} --label Member --type MEETS").equals(elements(graph, "Member", "MEETS"))


def test_types_loops_and_parallel_edges(importer: Importer) -> None:
    graph = nx.MultiDiGraph()
    graph.add_node("Bjørn <&> \"北京\"", big=2**63 - 1, share=0.1 + 0.2, whole=2.0, active=True, note=" two\nlines ")
    graph.add_node("b", big=-1, share=float("inf"), active=False, note="")
    graph.add_node("alone")
    graph.add_edges_from([("b", "b", {"weight": 1.5}), *(("b", "Bjørn <&> \"北京\"", {"weight": it}) for it in (2.0, 3))])
    for name, options in {"pretty": {}, "dense": {"prettyprint": False}}.items():
        nx.write_graphml(graph, importer.folder / f"{name}.graphml", **options)
        importer.load(f"graphml {name}.graphml --label N").equals(elements(graph, "N", "RELATED"))


def test_defaults_of_keys(importer: Importer) -> None:
    graph = nx.Graph(node_default={"colour": "grey"})
    graph.add_nodes_from([("a", {"colour": "red"}), "b"])
    nx.write_graphml(graph, importer.folder / "d.graphml")
    importer.load("graphml d.graphml --label N").equals(nodes("N", [{"id": "a", "colour": "red"}, {"id": "b", "colour": "grey"}]))


def test_layout_of_apoc(importer: Importer) -> None:
    importer.write("a.graphml", APOC)
    actor, movie = node("Actor:Person", {"born": 1964}), node("Movie", {"name": "<Matrix> & é"})
    importer.load("graphml a.graphml").equals([actor, movie, relationship(actor, "ACTED_IN", {"roles": ["Neo"]}, movie)])


def test_captions_of_yed(importer: Importer) -> None:
    importer.write("y.graphml", YED)
    owner, other = node("N", {"id": "n0", "caption": "Alder & Co"}), node("N", {"id": "n1"})
    owns = relationship(owner, "RELATED", {"caption": "owns"}, other)
    importer.load("graphml y.graphml --label N").equals([owner, other, owns])


def test_rejects_have_their_line(importer: Importer) -> None:
    lines = [
        '<graphml><key id="age" for="node" attr.name="age" attr.type="int"/><graph>',
        '<node id="a"/>',
        '<node id="b"><data key="age">old</data></node>',
        "<node/>",
        '<edge source="a" target="zed"/>',
        "</graph></graphml>",
    ]
    importer.write("r.graphml", "\n".join(lines))
    graph, (untyped, nameless, dangling) = importer.load_with_rejects("graphml r.graphml --label N")
    graph.equals(nodes("N", [{"id": "a"}]))
    untyped.is_at("r.graphml", 3, "age.*old")
    nameless.is_at("r.graphml", 4, "`id`")
    dangling.is_at("r.graphml", 5, "zed")


def test_wrong_files(importer: Importer) -> None:
    entity = '<!DOCTYPE graphml [<!ENTITY a "text">]><graphml><node id="a"><data key="k">&a;</data></node></graphml>'
    for content, cause in [
        ("", "no GraphML"),
        ("id,name\na,Ana\n", "no GraphML"),
        ("\n".join(nx.generate_gexf(nx.path_graph(2))), "no GraphML"),
        (APOC[: APOC.index("</graph>")], "line 12.*ends"),
        (APOC[: APOC.index("Movie")], "line 11"),
        (APOC.replace("</node>", "</edge>", 1), "line 10.*node"),
        (entity, "entity `&a;`"),
        ("<graphml>" + "<graph>" * 1_000, "nested"),
    ]:
        importer.write("bad.graphml", content)
        importer.refuses(rf"bad\.graphml.*{cause}", "graphml bad.graphml")
    importer.write("a.graphml", APOC)
    importer.refuses("import graphml", "csv a.graphml")
