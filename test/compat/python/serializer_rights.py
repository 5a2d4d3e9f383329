"""confluent-kafka's serializers, where a producer has only Write on the topic and a consumer only Read."""
import json
import sys

from confluent_kafka import schema_registry as sr
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

url, password = sys.argv[1:]


def client(user):
    return sr.SchemaRegistryClient({"url": url, "basic.auth.user.info": f"{user}:{password}"})


def order_class():
    pool = descriptor_pool.DescriptorPool()
    money = {"name": "Money", "field": [{"name": "cents", "number": 1, "type": "TYPE_INT32"}]}
    order = {"name": "Order", "field": [{"name": "price", "number": 1, "type": "TYPE_MESSAGE", "typeName": ".proto.Money"}]}
    for file in ({"name": "common/money.proto", "messageType": [money]},
                 {"name": "order.proto", "dependency": ["common/money.proto"], "messageType": [order]}):
        pool.Add(json_format.ParseDict({"package": "proto", "syntax": "proto3", **file}, descriptor_pb2.FileDescriptorProto()))
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("proto.Order"))


Order = order_class()
AVRO = json.dumps({"type": "record", "name": "avro.Order", "fields": [{"name": "id", "type": "int"}]})
JSON = json.dumps({"title": "Order", "type": "object"})
FORMATS = {
    "avro": ({"id": 1}, lambda c, conf: AvroSerializer(c, AVRO, conf=conf), lambda c, conf: AvroDeserializer(c, conf=conf)),
    "json": ({"id": 1}, lambda c, conf: JSONSerializer(JSON, c, conf=conf),
             lambda c, conf: JSONDeserializer(None, schema_registry_client=c, conf=conf)),
    "protobuf": (Order(price={"cents": 1}), lambda c, conf: ProtobufSerializer(Order, c, conf), lambda c, conf: ProtobufDeserializer(Order, conf, c)),
}
STRATEGIES = (sr.topic_subject_name_strategy, sr.record_subject_name_strategy, sr.topic_record_subject_name_strategy)

for name, (value, serializer, deserializer) in FORMATS.items():
    context = SerializationContext("python-" + name, MessageField.VALUE)
    for naming in [{}] + [{"subject.name.strategy": strategy} for strategy in STRATEGIES]:
        for conf in ({}, {"auto.register.schemas": False}, {"auto.register.schemas": False, "use.latest.version": True}):
            data = serializer(client("producer"), naming | conf)(value, context)
            received = deserializer(client("consumer"), dict(naming))(data, context)
            if received != value:
                sys.exit(f"{name} with {naming | conf}: {received}")
    try:
        serializer(client("consumer"), {})(value, context)
        sys.exit(name + ": a consumer may register")
    except SchemaRegistryError as e:
        if e.error_code != 40301:
            raise
