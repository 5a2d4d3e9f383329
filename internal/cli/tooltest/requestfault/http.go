package requestfault

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
)

// HTTP returns a URL at which the proxy stands in for a schema registry or a Connect worker.
func (p *Proxy) HTTP(server string) string {
	target, err := url.Parse(server)
	if err != nil {
		p.t.Fatal(err)
	}
	transport := &http.Transport{}
	forward := &httputil.ReverseProxy{Transport: transport, Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }}
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		kinds := []kind{refused, dropped}
		if r.Method != http.MethodGet {
			kinds = append(kinds, responseLost)
		}
		switch p.decide(r.Method, r.Method+r.RequestURI, kinds) {
		case refused:
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusInternalServerError)
			_, _ = io.WriteString(w, `{"error_code":500,"message":"The server has failed."}`) // the command may have ended
		case dropped:
			panic(http.ErrAbortHandler)
		case responseLost:
			forward.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		default:
			forward.ServeHTTP(w, r)
		}
	}))
	p.serving.Go(func() {
		<-p.ctx.Done()
		front.Close()
		transport.CloseIdleConnections()
	})
	return front.URL
}
