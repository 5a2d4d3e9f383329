package s3test

import (
	"crypto/md5"
	"fmt"
	"html"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/internal/objectstore"
)

// cutRange returns the part of data that a header of the form "bytes=first-last" names, and its offset.
// The part is nil if the range begins after the data.
func cutRange(data []byte, header string) (part []byte, first int) {
	var last int
	if _, err := fmt.Sscanf(header, "bytes=%d-%d", &first, &last); err != nil || first >= len(data) || last < first {
		return nil, 0
	}
	return data[first:min(last+1, len(data))], first
}

func serveObject(w http.ResponseWriter, r *http.Request, object Object) {
	for name, values := range object.Header {
		if strings.HasPrefix(name, "X-Amz-Meta-") {
			w.Header()[name] = values
		}
	}
	data := object.Data
	status := http.StatusOK
	if header := r.Header.Get("Range"); header != "" {
		part, first := cutRange(data, header)
		if part == nil {
			Fail(w, http.StatusRequestedRangeNotSatisfiable, "InvalidRange")
			return
		}
		w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", first, first+len(part)-1, len(data)))
		data = part
		status = http.StatusPartialContent
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(data)))
	w.WriteHeader(status)
	_, _ = w.Write(data)
}

func (s *Server) serveListing(w http.ResponseWriter, query url.Values) {
	prefix := query.Get("prefix")
	if query.Has("uploads") {
		s.serveUploadListing(w, prefix)
		return
	}
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(s.objects)), func(key string) bool {
		return !strings.HasPrefix(key, prefix) || key <= query.Get("continuation-token")
	})
	_, _ = fmt.Fprintf(w, "<ListBucketResult><IsTruncated>%t</IsTruncated>", len(keys) > objectstore.PageSize)
	if len(keys) > objectstore.PageSize {
		keys = keys[:objectstore.PageSize]
		_, _ = fmt.Fprintf(w, "<NextContinuationToken>%s</NextContinuationToken>", html.EscapeString(keys[len(keys)-1]))
	}
	for _, key := range keys {
		object := s.objects[key]
		_, _ = fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size><LastModified>%s</LastModified></Contents>",
			html.EscapeString(key), len(object.Data), object.Modified.UTC().Format(time.RFC3339))
	}
	_, _ = fmt.Fprint(w, "</ListBucketResult>")
}

func (s *Server) serveUploadListing(w http.ResponseWriter, prefix string) {
	_, _ = fmt.Fprint(w, "<ListMultipartUploadsResult>")
	for id, u := range s.uploads {
		if strings.HasPrefix(u.key, prefix) {
			_, _ = fmt.Fprintf(w, "<Upload><Key>%s</Key><UploadId>%s</UploadId></Upload>", html.EscapeString(u.key), id)
		}
	}
	_, _ = fmt.Fprint(w, "</ListMultipartUploadsResult>")
}

func (s *Server) serveCopy(w http.ResponseWriter, r *http.Request, key string) {
	path, err := url.PathUnescape(r.Header.Get("X-Amz-Copy-Source"))
	from, inBucket := strings.CutPrefix(path, Bucket+"/")
	source, exists := s.objects[from]
	query := r.URL.Query()
	switch u := s.uploads[query.Get("uploadId")]; {
	case err != nil || !inBucket:
		Fail(w, http.StatusNotFound, "NoSuchBucket")
	case !exists:
		Fail(w, http.StatusNotFound, "NoSuchKey")
	case !query.Has("uploadId"):
		s.objects[key] = Object{Data: source.Data, Header: r.Header, Modified: time.Now()}
		_, _ = fmt.Fprintf(w, `<CopyObjectResult><ETag>"%x"</ETag></CopyObjectResult>`, md5.Sum(source.Data))
	case u == nil:
		Fail(w, http.StatusNotFound, "NoSuchUpload")
	default:
		number, _ := strconv.Atoi(query.Get("partNumber"))
		u.parts[number], _ = cutRange(source.Data, r.Header.Get("X-Amz-Copy-Source-Range"))
		_, _ = fmt.Fprintf(w, `<CopyPartResult><ETag>"%x"</ETag></CopyPartResult>`, md5.Sum(u.parts[number]))
	}
}
