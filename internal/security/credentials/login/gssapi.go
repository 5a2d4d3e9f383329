package login

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/sasl"

	"barnabas/internal/base/posix"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/textfile"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/security/credentials/kerberos"
	"barnabas/internal/security/credentials/kerberos/krb5conf"
	"barnabas/internal/security/credentials/props"
)

const serviceName = "sasl.kerberos.service.name"

// Kerberos is what the options of a Krb5LoginModule mean, with the defaults of krb5.conf.
type Kerberos struct {
	Config *krb5conf.Config
	// Principal is zero if the option is missing or "*".
	Principal kerberos.Principal
	// Keytab and TicketCache are empty unless the module uses them. One of them is set.
	Keytab, TicketCache string
	// Service is empty if neither the module nor the properties name it.
	Service string
}

// ReadKerberos reads the options of a Krb5LoginModule, and the krb5.conf of the process.
func ReadKerberos(v, options props.Map) (k Kerberos, err error) {
	if !options.IsTrue("useKeyTab") && !options.IsTrue("useTicketCache") {
		return k, fmt.Errorf("GSSAPI, which is Kafka's default mechanism, needs %s with %s and useKeyTab=true or useTicketCache=true", jaasConfig, jaas.KerberosModule)
	}
	for _, name := range []string{"principal", "keyTab", "ticketCache", "serviceName"} {
		if strings.Contains(options[name], "${") {
			return k, fmt.Errorf("the JAAS option %s refers to a Java system property with ${...}, which is not supported; write the value itself", name)
		}
	}
	k.Service = cmp.Or(options["serviceName"], v.Text(serviceName, ""))
	if other := v.Text(serviceName, ""); other != "" && other != k.Service {
		return k, fmt.Errorf("the JAAS option serviceName is %q, but %s is %q", k.Service, serviceName, other)
	}
	k.Config, err = krb5conf.Load(os.Getenv)
	if err != nil {
		return k, err
	}
	if options.IsTrue("useKeyTab") {
		k.Keytab = cmp.Or(options["keyTab"], k.Config.Keytab)
	}
	if options.IsTrue("useTicketCache") {
		k.TicketCache = cmp.Or(options["ticketCache"], kerberos.DefaultTicketCache(k.Config))
	}
	if name := options["principal"]; name != "" && name != "*" {
		k.Principal, err = kerberos.ParsePrincipal(name, k.Config.DefaultRealm)
	}
	return k, err
}

// KerberosWarnings names the options of a Krb5LoginModule that have no effect although they ask for one.
func KerberosWarnings(options props.Map) (warnings []string) {
	for _, name := range sorting.Keys(options) {
		why := ""
		switch name {
		case "principal", "serviceName", "useKeyTab", "useTicketCache", "isInitiator":
		case "storeKey", "doNotPrompt", "refreshKrb5Config", "clearPass", "client", "renewTGT", "renewTicket":
			// These ask for what happens anyway.
		case "keyTab":
			if !options.IsTrue("useKeyTab") {
				why = "useKeyTab is not true"
			}
		case "ticketCache":
			if !options.IsTrue("useTicketCache") {
				why = "useTicketCache is not true"
			}
		default:
			if !strings.EqualFold(options[name], "false") {
				why = "it is not supported"
			}
		}
		if why != "" {
			warnings = append(warnings, fmt.Sprintf("the option %.32q of Krb5LoginModule has no effect: %s", name, why))
		}
	}
	return warnings
}

// Warnings names the JAAS options in valid properties that have no effect.
func Warnings(v props.Map) []string {
	if UsesIAM(v) {
		return iamWarnings(v)
	}
	if v.Text("sasl.mechanism", "GSSAPI") != "GSSAPI" {
		return nil
	}
	options, _ := kerberosOptions(v) // FromProperties reports the error.
	return KerberosWarnings(options)
}

// kerberosOptions returns the options in sasl.jaas.config, or else those in the section KafkaClient
// of the JVM's JAAS file, which is how Kafka's tools are usually set up for Kerberos.
func kerberosOptions(v props.Map) (props.Map, error) {
	path := krb5conf.JavaProperty(os.Getenv, "java.security.auth.login.config")
	path = posix.PathOfURL(strings.TrimPrefix(strings.TrimPrefix(path, "="), "file:"))
	if v.Text(jaasConfig, "") != "" || path == "" {
		return jaasOptions(v)
	}
	text, err := textfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("JAAS file: %w", err)
	}
	sections, err := jaas.ParseFile(string(text))
	if err != nil {
		return nil, fmt.Errorf("JAAS file %s: %w", path, err)
	}
	modules := sections["KafkaClient"]
	if len(modules) != 1 || modules[0].Class != jaas.KerberosModule {
		return nil, fmt.Errorf("JAAS file %s: GSSAPI needs the section KafkaClient with one Krb5LoginModule, or %s", path, jaasConfig)
	}
	return modules[0].Options, nil
}

// NewGSSAPI returns GSSAPI with the options of a Krb5LoginModule. It contacts no KDC before the
// first connection. The log may be nil.
func NewGSSAPI(v, options props.Map, log *slog.Logger) (sasl.Mechanism, error) {
	if err := refuseClasses("GSSAPI", v); err != nil {
		return nil, err
	}
	k, err := ReadKerberos(v, options)
	switch {
	case err != nil:
		return nil, err
	case k.Service == "":
		return nil, fmt.Errorf("GSSAPI needs %s or the JAAS option serviceName, which is usually kafka", serviceName)
	case k.Keytab != "" && k.Principal.IsZero():
		return nil, errors.New("a GSSAPI login with useKeyTab=true needs one principal in the JAAS option principal")
	case strings.EqualFold(options["isInitiator"], "false"):
		return nil, errors.New("a GSSAPI login is not possible with the JAAS option isInitiator=false")
	}
	factor, _ := strconv.ParseFloat(v.Text("sasl.kerberos.ticket.renew.window.factor", "0.8"), 64) // the caller has checked its type
	client, err := kerberos.NewClient(kerberos.ClientOptions{
		Config: k.Config, Principal: k.Principal, Keytab: k.Keytab, TicketCache: k.TicketCache, Service: k.Service,
		RenewFactor: min(max(factor, 0.1), 0.9), RenewBackoff: milliseconds(v, "sasl.kerberos.min.time.before.relogin", 60_000),
		Resolver: net.DefaultResolver, Now: time.Now, Log: log,
		AfterFunc: func(d time.Duration, f func()) { time.AfterFunc(d, f) },
	})
	if err != nil {
		return nil, err
	}
	return gssapi{client: client}, nil
}

// gssapi is the client side of RFC 4752, with mutual authentication and without a security layer.
type gssapi struct{ client *kerberos.Client }

func (gssapi) Name() string { return "GSSAPI" }

func (m gssapi) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, nil, err
	}
	initiation, token, err := m.client.Initiate(ctx, host)
	switch {
	case errors.Is(err, kerberos.ErrRejected):
		return nil, nil, fmt.Errorf("%w: %w", kerr.SaslAuthenticationFailed, err)
	case err != nil:
		// Clients try again after a failed dial. Any other error would fail their buffered records.
		return nil, nil, &net.OpError{Op: "dial", Net: "KDC", Err: err}
	}
	return &gssapiSession{initiation: initiation}, token, nil
}

// gssapiSession takes the server's token, its security layers, and its empty last response.
type gssapiSession struct {
	initiation *kerberos.Initiation
	context    *kerberos.Context // nil before the server's token
	chosen     bool              // the security layer has been sent
}

func (s *gssapiSession) Challenge(message []byte) (done bool, reply []byte, err error) {
	switch {
	case s.context == nil:
		s.context, err = s.initiation.Complete(message)
		reply = []byte{}
	case !s.chosen:
		reply, err = s.chooseLayer(message)
	default:
		return true, nil, nil
	}
	if err != nil {
		return false, nil, fmt.Errorf("%w: %w", kerr.SaslAuthenticationFailed, err)
	}
	return false, reply, nil
}

func (s *gssapiSession) chooseLayer(token []byte) ([]byte, error) {
	const noSecurityLayer = 1
	offer, err := s.context.Unwrap(token)
	if err != nil {
		return nil, err
	}
	if len(offer) != 4 || offer[0]&noSecurityLayer == 0 {
		return nil, errors.New("the server requires a SASL security layer, which is not supported")
	}
	s.chosen = true
	return s.context.Wrap([]byte{noSecurityLayer, 0, 0, 0})
}
