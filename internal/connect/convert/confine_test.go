package convert

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/serde"
)

func TestEveryConverterCanBeConfined(t *testing.T) {
	for _, plugin := range Plugins() {
		if _, ok := plugin.New().(confine.Plugin); !ok {
			t.Error(plugin.Name)
		}
	}
}

func TestOwnedConverterDialsNoForbiddenAddress(t *testing.T) {
	for class, key := range map[string]string{avroClass: "schema.registry.url", "io.apicurio.registry.utils.converter.AvroConverter": apicurioKey + "url"} {
		t.Run(key, func(t *testing.T) {
			t.Parallel()
			var requests atomic.Int32
			server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
			t.Cleanup(server.Close)
			own := netip.MustParseAddrPort(server.Listener.Addr().String()).Addr()
			plugin, _ := findDelegate(class)
			instance := plugin.New()
			instance.(confine.Plugin).Confine(&confine.Limits{Owner: "shop", Forbidden: []netip.Prefix{netip.PrefixFrom(own, own.BitLen())}})
			if err := connect.Configure(instance, map[string]string{key: server.URL}).Err(); err != nil {
				t.Fatal(err)
			}
			_, err := instance.(connect.Converter).Append(&serde.Site{Topic: "t"}, []byte{}, connect.StringValue("a"))
			if err == nil || !strings.Contains(err.Error(), confine.ErrAddress.Error()) || requests.Load() > 0 {
				t.Errorf("got %v after %d requests", err, requests.Load())
			}
		})
	}
}
