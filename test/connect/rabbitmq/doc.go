// Package rabbitmq tests the RabbitMQ connectors against Debian's RabbitMQ, with real workers.
package rabbitmq
