// Package assets serves the built web application. The files in dist are written by
// "npm run build" in web/ and are stored compressed. Nothing is read before a browser asks for it.
package assets

import (
	"bytes"
	"compress/gzip"
	"embed"
	"io"
	"path"
	"strings"

	"barnabas/internal/httpd"
)

//go:embed dist
var dist embed.FS

// Routes returns the routes of the application's files. They need no sign-in. prefix is the path
// below which browsers see the console; it must need no escaping in HTML.
func Routes(prefix string) []httpd.Route {
	return []httpd.Route{
		{Method: "GET", Path: "/", Summary: "The application", Open: true, Status: 200,
			Handle: func(r *httpd.Request) (any, error) { return serveIndex(prefix) }},
		{Method: "GET", Path: "/assets/{file}", Summary: "A file of the application", Open: true, Status: 200,
			Handle: func(r *httpd.Request) (any, error) { return serve(r, r.PathValue("file")) }},
	}
}

// serveIndex points the page to its files. They find each other, and the API, by relative URLs.
func serveIndex(prefix string) (any, error) {
	page, err := dist.ReadFile("dist/index.html.gz")
	if err == nil {
		page, err = decompress(page)
	}
	page = bytes.ReplaceAll(page, []byte(`="/assets/`), []byte(`="`+prefix+`/assets/`))
	return httpd.Raw{ContentType: "text/html; charset=utf-8", Body: page}, err
}

func serve(r *httpd.Request, name string) (any, error) {
	body, err := dist.ReadFile("dist/" + name + ".gz")
	if err != nil {
		return nil, httpd.Errorf(404, "There is no such file. Reload the page.")
	}
	contentType := "text/plain; charset=utf-8"
	switch path.Ext(name) {
	case ".html":
		contentType = "text/html; charset=utf-8"
	case ".js":
		contentType = "text/javascript; charset=utf-8"
	case ".css":
		contentType = "text/css; charset=utf-8"
	case ".svg":
		contentType = "image/svg+xml"
	}
	if strings.Contains(name, "-") { // the name includes a hash of the content
		r.SetHeader("Cache-Control", "public, max-age=31536000, immutable")
	}
	r.SetHeader("Vary", "Accept-Encoding")
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		r.SetHeader("Content-Encoding", "gzip")
		return httpd.Raw{ContentType: contentType, Body: body}, nil
	}
	body, err = decompress(body)
	return httpd.Raw{ContentType: contentType, Body: body}, err
}

func decompress(compressed []byte) ([]byte, error) {
	reader, err := gzip.NewReader(bytes.NewReader(compressed))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(reader)
}
