package mongoconn

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/x/mongo/driver"

	"barnabas/connect"
	"barnabas/internal/security/credentials/ca/catest"
)

// No test of this package connects or looks up a name.

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func optionsOf(t *testing.T, config Config) *options.ClientOptions {
	t.Helper()
	uri, err := ParseURI(config.URI)
	check(t, err)
	o, err := driverOptions(config, uri, slog.New(slog.DiscardHandler))
	check(t, err)
	return o
}

func TestJavaSpellingsAreTranslated(t *testing.T) {
	u, err := ParseURI("mongodb://u:p+%2F@127.0.0.1:1,127.0.0.1:2?SSL=Yes;retryWrites=0&socketTimeoutMS=1500&maxStalenessSeconds=-1&appName=a@b&uuidRepresentation=standard&typo=1")
	check(t, err)
	if got, want := u.driverText(), "mongodb://u:p+%2F@127.0.0.1:1,127.0.0.1:2/?ssl=true&retrywrites=false&appname=a%40b"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if u.timeout != 1500*time.Millisecond || len(u.Warnings) != 2 || !strings.Contains(u.Warnings[1], "typo") {
		t.Errorf("got %v and %q", u.timeout, u.Warnings)
	}
}

func TestTheDatabaseOfALoginEndsBeforeACollection(t *testing.T) {
	if got := optionsOf(t, Config{URI: "mongodb://u:p@localhost:1/d.c"}).Auth.AuthSource; got != "d" {
		t.Errorf("got %q", got)
	}
}

func TestMistakesQuoteNoPassword(t *testing.T) {
	for text, want := range map[string]string{
		"http://u:s3cret@localhost":                                      "begins with",
		"mongodb://u:s3cret/x@localhost":                                 "percent-encoded",
		"mongodb://u:s3cret?x@localhost":                                 "percent-encoded",
		"mongodb://u:s3cret?x=y@localhost":                               "percent-encoded",
		"mongodb://u:s3cret%zz@localhost":                                "percent-encoding",
		"mongodb://u:s3cret@":                                            "host name is empty",
		"mongodb+srv://u:s3cret@localhost:1":                             "without a port",
		"mongodb://localhost/?tls=maybe":                                 "true or false",
		"mongodb://localhost/?s3cret":                                    "NAME=VALUE",
		"mongodb://localhost/?proxyPassword=s3cret":                      "SOCKS",
		"mongodb://u@localhost/?authMechanism=GSSAPI":                    "GSSAPI",
		"mongodb://localhost/?readPreference=any":                        "readPreference",
		"mongodb://u:s3cret@localhost:1,localhost:2/?directConnection=1": "direct",
	} {
		if _, err := ParseURI(text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestOneHostWithoutAReplicaSetIsUsedDirectly(t *testing.T) {
	for rest, want := range map[string]bool{"": true, "/?replicaSet=r": false, "/?directConnection=false": false, "/?loadBalanced=true": false, ",localhost:2": false} {
		if o := optionsOf(t, Config{URI: "mongodb://localhost:1" + rest}); (o.Direct != nil && *o.Direct) != want {
			t.Errorf("%q: want %v", rest, want)
		}
	}
}

func TestTLSInsecureStillVerifiesTheIssuer(t *testing.T) {
	trusted := catest.New(t)
	config := optionsOf(t, Config{URI: "mongodb://localhost:1/?tls=true&tlsInsecure=true", TLS: TLS{TrustStore: trusted.TrustStore}}).TLSConfig
	verify := func(issuer *catest.Authority) error {
		return config.VerifyConnection(tls.ConnectionState{PeerCertificates: []*x509.Certificate{issuer.Loopback("server").Certificate}})
	}
	check(t, verify(trusted))
	if verify(catest.New(t)) == nil {
		t.Error("an unknown issuer is accepted")
	}
	if optionsOf(t, Config{URI: "mongodb://localhost:1/?tls=true&tlsAllowInvalidCertificates=true"}).TLSConfig.InsecureSkipVerify {
		t.Error("certificates are not verified")
	}
}

func TestErrorsAreClassifiedAndHidePasswords(t *testing.T) {
	c := &Client{secrets: []string{"s3cret"}}
	for want, causes := range map[Class][]error{
		Transient: {errors.New("EOF"), mongo.CommandError{Code: 189}, mongo.CommandError{Code: 43}},
		Fatal: {mongo.CommandError{Code: 13}, mongo.CommandError{Code: 280, Message: "the _id was modified"}, mongo.ErrMissingResumeToken,
			mongo.CommandError{Wrapped: driver.Error{Wrapped: driver.Error{Code: 18}}}, mongo.BulkWriteException{WriteConcernError: &mongo.WriteConcernError{Code: 100}}},
		HistoryLost: {mongo.CommandError{Code: 286}, mongo.CommandError{Code: 136}, mongo.CommandError{Code: 280, Message: "the resume token was not found"}},
	} {
		for _, cause := range causes {
			err := c.Explain(fmt.Errorf("as s3cret: %w", cause))
			if Classify(err) != want || connect.IsFatal(err) == (want == Transient) || strings.Contains(err.Error(), "s3cret") {
				t.Errorf("%v: the class is %d, want %d", err, Classify(err), want)
			}
		}
	}
}

func FuzzParseURI(f *testing.F) {
	f.Add("mongodb+srv://u:p@localhost/d?srvMaxHosts=1&w=majority&readPreference=nearest&readPreferenceTags=")
	f.Fuzz(func(t *testing.T, text string) {
		u, err := ParseURI(text)
		if err != nil {
			return
		}
		if again, err := ParseURI(u.driverText()); err != nil || again.driverText() != u.driverText() {
			t.Errorf("%q becomes %q, which is not stable: %v", text, u.driverText(), err)
		}
	})
}

func TestAPasswordIsNotTakenForAHostOrAnOption(t *testing.T) {
	for _, password := range []string{"hunter?x=y", "123?hunter=y", "p@ss?hunter", "p@hunter?x=y", "123/a?hunter=y"} {
		_, err := ParseURI("mongodb://ann:" + password + "@localhost/?w=1")
		if err == nil || !strings.Contains(err.Error(), "must be percent-encoded") {
			t.Errorf("with the password %s the error is %v", password, err)
		}
	}
	if _, err := ParseURI("mongodb://localhost/?appName=@shop@"); err != nil {
		t.Error(err)
	}
}
