"""confluent-kafka's serializers. See registry_test.go for the commands and the records."""
import json
import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

command, bootstrap, url, *topics = sys.argv[1:]
registry = SchemaRegistryClient({"url": url})


def reference(name, kind, schema):
    subject = "python-customer-" + kind
    registered = registry.register_schema_full_response(subject, Schema(json.dumps(schema), kind))
    return [SchemaReference(name, subject, registered.version)]


def avro(version):
    references = reference("shop.Customer", "AVRO", {
        "type": "record", "name": "shop.Customer", "fields": [{"name": "name", "type": "string"}]})
    fields = [{"name": "id", "type": "int" if version == 3 else "string"}, {"name": "customer", "type": "shop.Customer"}]
    if version > 1:
        fields.append({"name": "note", "type": "string", "default": ""})
    text = json.dumps({"type": "record", "name": "shop.Order", "fields": fields})
    return AvroSerializer(registry, Schema(text, "AVRO", references))


def jsonschema(version):
    references = reference("customer.json", "JSON", {"type": "object", "properties": {"name": {"type": "string"}}})
    properties = {"id": {"type": "integer" if version == 3 else "string"}, "customer": {"$ref": "customer.json"}}
    if version > 1:
        properties["note"] = {"type": "string"}
    text = json.dumps({"title": "Order", "type": "object", "properties": properties, "additionalProperties": False})
    return JSONSerializer(Schema(text, "JSON", references), registry)


def order_class(version):
    def field(name, number, kind="TYPE_STRING", **more):
        return {"name": name, "number": number, "type": kind, "label": "LABEL_OPTIONAL", **more}

    fields = [field("id", 1, "TYPE_INT32" if version == 3 else "TYPE_STRING"),
              field("customer", 2, "TYPE_MESSAGE", typeName=".shop.Customer")]
    if version > 1:
        fields.append(field("note", 3))
    pool = descriptor_pool.DescriptorPool()
    for file in ({"name": "customer.proto", "messageType": [{"name": "Customer", "field": [field("name", 1)]}]},
                 {"name": "order.proto", "dependency": ["customer.proto"], "messageType": [{"name": "Order", "field": fields}]}):
        proto = json_format.ParseDict({"package": "shop", "syntax": "proto3", **file}, descriptor_pb2.FileDescriptorProto())
        pool.AddSerializedFile(proto.SerializeToString())
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))


def protobuf(version):
    order = order_class(version)
    serialize = ProtobufSerializer(order, registry)
    return lambda value, context: serialize(json_format.ParseDict(value, order()), context)


def write():
    producer, failures = Producer({"bootstrap.servers": bootstrap}), []
    for topic in topics:
        serializer = {"avro": avro, "jsonschema": jsonschema, "protobuf": protobuf}[topic.split("-")[1]]
        context, customer = SerializationContext(topic, MessageField.VALUE), {"name": "Zoë"}
        for version, value in ((1, {"id": "1", "customer": customer}), (2, {"id": "2", "customer": customer, "note": "new"})):
            producer.produce(topic, serializer(version)(value, context), partition=0, on_delivery=lambda err, _: failures.append(err))
        try:
            serializer(3)({"id": 3, "customer": customer, "note": ""}, context)
            sys.exit(topic + ": an incompatible schema was accepted")
        except SchemaRegistryError as e:
            if e.http_status_code != 409:
                raise
    if producer.flush(120) or any(failures):
        sys.exit(f"not all records were written: {failures}")


def read():
    deserializers = {"avro": AvroDeserializer(registry), "jsonschema": JSONDeserializer(None, schema_registry_client=registry),
                     "protobuf": ProtobufDeserializer(order_class(2), schema_registry_client=registry)}
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "python", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING) for topic in topics])
    for _ in range(3 * len(topics)):
        record = consumer.poll(120)
        if record is None or record.error():
            sys.exit(f"a record is missing: {record and record.error()}")
        value = deserializers[record.topic().split("-")[1]](record.value(), SerializationContext(record.topic(), MessageField.VALUE))
        print(json.dumps({"topic": record.topic(), "value": value if isinstance(value, dict) else json_format.MessageToDict(value)}))
    consumer.close()


{"write": write, "read": read}[command]()
