"""Prints the fields of a Swagger 2 file, one a line: METHOD /path, request or response, field.

For the types of a response, the second column is its status, and the field is followed by its type.
"""
import sys

import yaml

with open(sys.argv[1], encoding="utf-8") as file:
    API = yaml.load(file, Loader=getattr(yaml, "CSafeLoader", yaml.SafeLoader))


def leaves(schema, path):
    """Yields the paths of the plain values in a schema. Arrays add nothing; * is any key."""
    while "$ref" in schema:
        schema = API["definitions"][schema["$ref"].split("/")[-1]]
    found = []
    for part in schema.get("allOf", []):
        found += leaves(part, path)
    for name, member in schema.get("properties", {}).items():
        found += leaves(member, path + [name])
    if "items" in schema:
        found += leaves(schema["items"], path)
    if isinstance(schema.get("additionalProperties"), dict):
        values = leaves(schema["additionalProperties"], path + ["*"])
        found += [each for each in values if each[-1] != "*"]
    return found or ([path] if path else [])


def types(schema, path):
    """Yields the path and the type of each value in a schema; [] is any element."""
    while "$ref" in schema:
        schema = API["definitions"][schema["$ref"].split("/")[-1]]
    if "type" in schema:
        yield path, schema["type"]
    for part in schema.get("allOf", []):
        yield from types(part, path)
    for name, member in schema.get("properties", {}).items():
        yield from types(member, f"{path}.{name}")
    if "items" in schema:
        yield from types(schema["items"], path + "[]")
    if isinstance(schema.get("additionalProperties"), dict):
        yield from types(schema["additionalProperties"], path + ".*")


for route, methods in API["paths"].items():
    for method, operation in methods.items():
        rows = []
        for parameter in operation.get("parameters", []):
            if parameter["in"] == "query":
                rows.append(("request", ["?" + parameter["name"]]))
            elif parameter["in"] == "body":
                rows += [("request", each) for each in leaves(parameter["schema"], [])]
        answer = operation["responses"].get(200, {}).get("schema", {})
        rows += [("response", each) for each in leaves(answer, [])]
        for direction, field in rows:
            print(f"{method.upper()} {route}", direction, ".".join(field), sep="\t")
        for status, response in operation["responses"].items():
            for path, kind in types(response.get("schema", {}), ""):
                print(f"{method.upper()} {route}", status, f"{path} {kind}", sep="\t")
