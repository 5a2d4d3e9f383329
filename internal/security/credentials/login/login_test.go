package login

import (
	"strings"
	"testing"

	"barnabas/internal/security/credentials/props"
)

const scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule"

func TestALoginNamesATokenOnlyWithTheOptionTokenauth(t *testing.T) {
	for option, want := range map[string]bool{"tokenauth=true": true, "tokenauth=false": false, "": false} {
		mechanism, err := FromProperties(props.Map{"sasl.mechanism": "SCRAM-SHA-256", jaasConfig: scramModule + " required username=u password=p " + option + ";"})
		if err != nil {
			t.Fatal(err)
		}
		_, first, err := mechanism.Authenticate(t.Context(), "")
		if err != nil || strings.Contains(string(first), "tokenauth=true") != want {
			t.Errorf("%q: the first message is %q (%v)", option, first, err)
		}
	}
}

func TestAnInvalidJAASConfigurationIsNotQuoted(t *testing.T) {
	for _, text := range []string{
		scramModule + " required username=u password=s3cret",
		scramModule + ` required username=u password="s3cret;`,
		scramModule + " required password=s3cret;",
		"com.example.Module required username=u password=s3cret;",
	} {
		_, err := FromProperties(props.Map{"sasl.mechanism": "SCRAM-SHA-256", jaasConfig: text})
		if err == nil || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: got %v", text, err)
		}
	}
}
