"""Parses schemas with Apache Avro. See the type printed in registry_texts_test.go."""

import json
import sys

import avro.errors
import avro.name
import avro.schema


def main() -> None:
    for line in sys.stdin.buffer:
        names = avro.name.Names()
        try:
            for file in json.loads(line)["files"]:
                avro.schema.make_avsc_object(json.loads(file["text"]), names)
            print("ok")
        except avro.errors.AvroException as error:
            print(json.dumps(str(error)))


main()
