package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

// These users log in, and are no super users. All other clients are.
const (
	meterUser    = "meter"
	operatorUser = "operator"
	password     = "secret"

	plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule"
)

// addLoginListeners lets the users log in to the brokers, which have not started yet.
func (s *site) addLoginListeners() {
	for _, node := range s.cluster.Brokers() {
		address, err := node.AddListener("LOGIN")
		check(s.t, err)
		s.loginAddresses = append(s.loginAddresses, address)
		check(s.t, node.AddProperties("listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,LOGIN:SASL_PLAINTEXT",
			"listener.name.login.sasl.enabled.mechanisms=PLAIN",
			fmt.Sprintf("listener.name.login.plain.sasl.jaas.config=%s required user_%s=%q user_%s=%[3]q;", plainModule, meterUser, password, operatorUser)))
	}
}

func (s *site) logIn(user string) *kgo.Client {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.loginAddresses...), kgo.WithContext(s.t.Context()), kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism()))
	check(s.t, err)
	s.t.Cleanup(client.Close)
	return client
}

// writeLogin returns a file with a user's client properties.
func (s *site) writeLogin(user string) string {
	file := filepath.Join(s.dir, user+".properties")
	text := fmt.Appendf(nil, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=%s required username=%q password=%q;\n", plainModule, user, password)
	check(s.t, os.WriteFile(file, text, 0o600))
	return file
}

// allow gives a user the operations on the resources of a builder.
func (s *site) allow(user string, acls *kadm.ACLBuilder) {
	created, err := kadm.NewClient(s.client).CreateACLs(s.t.Context(), acls.ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:"+user))
	check(s.t, err)
	for _, result := range created {
		check(s.t, result.Err)
	}
}
