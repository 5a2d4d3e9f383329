package conformance

import (
	"net"
	"testing"

	"github.com/eclipse/paho.mqtt.golang/packets"

	"barnabas/connect"
	"barnabas/connect/connecttest"
	"barnabas/test/kit"
)

func mqttSource(t *testing.T, plugin connect.Plugin) {
	broker, err := kit.StartMosquitto(t, t.TempDir())
	check(t, err)
	connecttest.Source(t, connecttest.SourceFixture{Plugin: plugin,
		Omit: reasons{connecttest.FrozenWorker: "it writes the messages that it holds, because the broker would not repeat those with QoS 0"},
		New: func(t *testing.T, env connecttest.Env) connecttest.Origin {
			p := startProxy(t, broker.Addr)
			return connecttest.Origin{Write: mqttPublisher(t, broker.Addr, env.Name), Down: p.setDown,
				Config: keys("mqtt.server.uri=tcp://"+p.addr, "mqtt.username="+kit.MosquittoUser, "mqtt.password="+kit.MosquittoPassword,
					"mqtt.topics="+env.Name, "kafka.topic="+env.Name, "value.converter=ByteArrayConverter")}
		}})
}

func mqttPublisher(t *testing.T, addr, topic string) func([]row) {
	conn, err := net.Dial("tcp", addr)
	check(t, err)
	t.Cleanup(func() { check(t, conn.Close()) })
	exchange := func(p packets.ControlPacket) {
		check(t, p.Write(conn))
		_, err := packets.ReadPacket(conn)
		check(t, err)
	}
	exchange(&packets.ConnectPacket{MessageType: packets.Connect, ProtocolName: "MQTT", ProtocolVersion: 4, CleanSession: true,
		ClientIdentifier: "to-" + topic, UsernameFlag: true, Username: kit.MosquittoUser, PasswordFlag: true, Password: []byte(kit.MosquittoPassword)})
	return func(rows []row) {
		for _, r := range rows {
			exchange(&packets.PublishPacket{MessageType: packets.Publish, Qos: 1, MessageID: 1, TopicName: topic, Payload: encode(r)})
		}
	}
}
