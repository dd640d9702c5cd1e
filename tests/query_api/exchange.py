"""Sends a request to the Query API, and reduces the answer to what two servers can have in common."""
import base64
import dataclasses
import http.client
import json
import re
from typing import Any

PLAIN = "application/json"
TYPED = "application/vnd.neo4j.query"
PLAIN_STREAM = "application/jsonl"
TYPED_STREAM = "application/vnd.neo4j.query.v1.0+jsonl"
GRAPH = "neo4j"
QUERY = f"/db/{GRAPH}/query/v2"

# Only Retrograph sends these members.
ADDED_TO_DOCUMENT = {"version", "consistency", "retrograph_version"}
ADDED_TO_ERROR = {"position"}
ADDED_TO_PLAN = {"time"}


@dataclasses.dataclass(frozen=True)
class Request:
    """A string as the body is a statement, bytes are sent as they are, and None omits a header.

    In the path, `{transaction}` stands for the id of the latest transaction. In the body, `{bookmark}` stands for the
    latest bookmark. In the authorization, `{login}` stands for the administrator's credentials.
    """

    name: str
    body: str | bytes | dict[str, Any] = b""
    path: str = QUERY
    method: str = "POST"
    content_type: str | None = PLAIN
    accept: str | None = PLAIN
    authorization: str | None = "{login}"


@dataclasses.dataclass(frozen=True)
class Answer:
    """The body is the normalised document, or the list of a stream's events."""

    status: int
    content_type: str
    challenge: str
    body: Any

    def outline(self) -> str:
        """Returns the status, followed by the code of the error if there is one."""
        codes = re.findall(r"Neo\.\w+Error\.([\w.]+)", json.dumps(self.body))
        return " ".join([str(self.status), *codes])


def basic(credentials: str) -> str:
    return "Basic " + base64.b64encode(credentials.encode()).decode()


class Client:
    """Talks to one server, and remembers the identifiers that this server has handed out."""

    def __init__(self, port: int, credentials: str) -> None:
        self.port = port
        self.credentials = credentials
        self.transaction = "none"
        self.bookmark = "none"
        self.elements: dict[str, int] = {}

    def send(self, request: Request) -> Answer:
        body = {"statement": request.body} if isinstance(request.body, str) else request.body
        content = body if isinstance(body, bytes) else json.dumps(body).replace("{bookmark}", self.bookmark).encode()
        headers = {
            "Content-Type": request.content_type,
            "Accept": request.accept,
            "Authorization": request.authorization and request.authorization.format(login=basic(self.credentials)),
        }
        path = request.path.format(transaction=self.transaction)
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=120)
        try:
            connection.request(request.method, path, content, {name: value for name, value in headers.items() if value})
            response = connection.getresponse()
            text = response.read().decode()
        finally:
            connection.close()
        content_type = response.getheader("Content-Type", "").partition(";")[0]
        challenge = response.getheader("WWW-Authenticate", "").partition(" ")[0]
        return Answer(response.status, content_type, challenge, self.normalise_body(text, content_type))

    def normalise_body(self, text: str, content_type: str) -> Any:
        self.elements.clear()
        if content_type.endswith("jsonl"):
            return [self.normalise_event(parse(line)) for line in text.splitlines()]
        if text and content_type.startswith((PLAIN, TYPED)):
            return self.normalise_document(parse(text))
        return text

    def normalise_event(self, event: dict[str, Any]) -> dict[str, Any]:
        body = event["_body"]
        match event["$event"]:
            case "Summary":
                body = self.normalise_document(body)
            case "Error":
                body = normalise_errors(body)
            case _:
                body = self.number_elements(body)
        return event | {"_body": body}

    def normalise_document(self, document: dict[str, Any]) -> dict[str, Any]:
        # Neo4j's discovery document also has the address of its deprecated HTTP API, which Retrograph does not offer.
        ignored = ADDED_TO_DOCUMENT | ({"transaction"} if "neo4j_version" in document else set())
        return {key: self.normalise_member(key, value) for key, value in document.items() if key not in ignored}

    def normalise_member(self, key: str, value: Any) -> Any:
        match key:
            case "data":
                return self.number_elements(value)
            case "errors":
                return normalise_errors(value)
            case "bookmarks":
                self.bookmark = value[0] if value else self.bookmark
                return [kind(bookmark) for bookmark in value]
            case "transaction":
                self.transaction = value["id"]
                return value | {"id": kind(value["id"]), "expires": re.sub(r"\d", "0", value["expires"])}
            case "notifications":
                return [item | {"title": kind(item["title"]), "description": kind(item["description"])} for item in value]
            case "queryPlan" | "profiledQueryPlan":
                return normalise_plan(value)
            case "resultAvailableAfter" | "resultConsumedAfter" | "neo4j_version" | "neo4j_edition":
                return kind(value)
            case "query" | "bolt_direct" | "bolt_routing":
                return re.sub(r"//[^/]+", "//address", value)
            case _:
                return value

    def number_elements(self, value: Any) -> Any:
        """Numbers the element ids in order of appearance, so that relationships must still name the right ends."""
        if isinstance(value, list):
            return [self.number_elements(item) for item in value]
        if not isinstance(value, dict):
            return value
        return {
            key: f"element {self.elements.setdefault(item, len(self.elements))}"
            if re.search("element_?id$", key, re.IGNORECASE) and isinstance(item, str)
            else self.number_elements(item)
            for key, item in sorted(value.items())
        }


def parse(text: str) -> Any:
    """Keeps the spelling of each float, because Python would take 1 for 1.0 and 0.0 for -0.0."""
    return json.loads(text, parse_float=lambda spelling: {"$float": spelling})


def kind(value: Any) -> str:
    """Names the type of a value whose content cannot be compared."""
    if isinstance(value, dict) and "$float" in value:
        return "float"
    if isinstance(value, dict) and "$type" in value:
        return f"typed {value['$type']}"
    return type(value).__name__


def normalise_errors(errors: list[dict[str, Any]]) -> list[dict[str, Any]]:
    return [
        {key: kind(value) if key == "message" else value for key, value in error.items() if key not in ADDED_TO_ERROR}
        for error in errors
    ]


def normalise_plan(plan: dict[str, Any]) -> dict[str, Any]:
    """The planners choose different operators, and not all of ours have estimates, so only the root's shape is compared."""
    members = {key: kind(value) for key, value in plan.items() if key not in ADDED_TO_PLAN}
    arguments = {key: kind(plan["arguments"].get(key)) for key in ("Details", "string-representation")}
    return members | {"arguments": arguments, "records": plan.get("records")}
