package rabbitmq

import "barnabas/connect"

// Plugins returns the source connector and the sink connector.
func Plugins() []connect.Plugin {
	return []connect.Plugin{
		{Name: "io.confluent.connect.rabbitmq.RabbitMQSourceConnector", New: func() connect.Configurable { return new(sourceConnector) }},
		{Name: "io.confluent.connect.rabbitmq.sink.RabbitMQSinkConnector", New: func() connect.Configurable { return new(sinkConnector) }},
	}
}
