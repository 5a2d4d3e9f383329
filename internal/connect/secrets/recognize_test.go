package secrets

import "testing"

func TestURLsWithPasswords(t *testing.T) {
	for value, want := range map[string]bool{
		"jdbc:postgresql://h/d?password=x": true,
		"jdbc:postgresql:d?Password=x":     true,
		"jdbc:oracle:thin:u/x@h:1521:d":    true,
		"http://a:1,https://u:x@b/":        true,
		"jdbc:postgresql://h:1/d?user=u@h": false,
		"jdbc:oracle:thin:@h:1521/d":       false,
		"SELECT 1 WHERE password=1":        false,
	} {
		if holdsPassword(value) != want {
			t.Errorf("%s: want %v", value, want)
		}
	}
}

func TestMongoDBAndAMQPURIsWithPasswords(t *testing.T) {
	for value, want := range map[string]bool{
		"mongodb://u:x@a:1,b:2/?replicaSet=r":                      true,
		"mongodb+srv://u:x/y@h":                                    true,
		"mongodb://u@domain:x@h":                                   true,
		"mongodb://h/?tlsCertificateKeyFilePassword=x":             true,
		"mongodb://h/?authMechanismProperties=AWS_SESSION_TOKEN:x": true,
		"amqps://u:x/y@h/vhost":                                    true,
		"mongodb://a:1,b:2/d?replicaSet=r":                         false,
		"mongodb://u@h:1/?authMechanism=MONGODB-X509":              false,
		"amqp://h:5672/vhost":                                      false,
	} {
		if holdsPassword(value) != want {
			t.Errorf("%s: want %v", value, want)
		}
	}
}

func TestKeysInPlaceOfAPathAreSecrets(t *testing.T) {
	for _, c := range []struct {
		key, value string
		want       bool
	}{
		{key: "https.ssl.keystore.location", value: "data:text/plain;base64,/u3+7Q", want: true},
		{key: "database.sslkey", value: "-----BEGIN EC PRIVATE KEY-----AAAA", want: true},
		{key: "https.ssl.keystore.location", value: "/etc/client.jks"},
		{key: "transforms.logo.static.value", value: "data:image/png;base64,AAAA"},
	} {
		if LooksSecret(c.key, c.value) != c.want {
			t.Errorf("%s=%s: want %v", c.key, c.value, c.want)
		}
	}
}
