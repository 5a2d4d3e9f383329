// Package mqtt tests the MQTT source with Mosquitto, a worker and a broker as processes.
package mqtt
