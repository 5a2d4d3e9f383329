package restproxy_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
)

const (
	smallBodyBytes = 64 << 10
	smallBodies    = "max.request.body.bytes=65536"
	streamPadding  = 1 << 20
	expectContinue = "Expect: 100-continue\r\n"
)

// chunked hides the length of a body.
func chunked(body string) io.Reader { return io.MultiReader(strings.NewReader(body)) }

// asStream makes a body too large to be held by a proxy whose limit is at most streamPadding, so that
// its stream begins without a wait.
func asStream(body io.Reader) io.Reader {
	return io.MultiReader(strings.NewReader(strings.Repeat(" ", streamPadding)), body)
}

// upload is a chunked produce request whose steps a test controls.
type upload struct {
	t      *testing.T
	chunks io.Writer
	conn   net.Conn
	in     *bufio.Reader
}

// startUpload sends the request's headers, and waits for the status 100 if they ask for it.
func startUpload(r rig, headers string) upload {
	conn, err := net.Dial("tcp", strings.TrimPrefix(r.url, "http://"))
	check(r.t, err)
	r.t.Cleanup(func() { _ = conn.Close() })
	check(r.t, conn.SetDeadline(time.Now().Add(testwait.Limit)))
	_, err = fmt.Fprintf(conn, "POST %s/topics/t/records HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n%s\r\n", r.v3, headers)
	check(r.t, err)
	u := upload{t: r.t, chunks: httputil.NewChunkedWriter(conn), conn: conn, in: bufio.NewReader(conn)}
	if headers == expectContinue {
		u.expectStatus(100)
	}
	return u
}

func (u upload) send(text string) {
	u.t.Helper()
	_, err := io.WriteString(u.chunks, text)
	check(u.t, err)
}

func (u upload) end() {
	u.t.Helper()
	_, err := io.WriteString(u.conn, "0\r\n\r\n")
	check(u.t, err)
}

// expectStatus reads a response's headers, and returns its body.
func (u upload) expectStatus(want int) *bufio.Reader {
	u.t.Helper()
	response, err := http.ReadResponse(u.in, nil) //nolint:bodyclose // the cleanup closes the connection
	check(u.t, err)
	if response.StatusCode != want {
		u.t.Fatalf("got status %d, want %d", response.StatusCode, want)
	}
	return bufio.NewReader(response.Body)
}

func (u upload) expectReport(reports *bufio.Reader, want string) {
	u.t.Helper()
	if got, err := reports.ReadString('\n'); err != nil || !strings.Contains(got, want) {
		u.t.Fatalf("got %q (%v), want %s", got, err, want)
	}
}

func (u upload) expectEnd(reports *bufio.Reader) {
	u.t.Helper()
	if rest, err := io.ReadAll(reports); err != nil || len(rest) > 0 {
		u.t.Fatalf("the response ends with %q, %v", rest, err)
	}
}

func TestAPromptChunkedRequestIsLikeOneWithItsLength(t *testing.T) {
	t.Parallel()
	r := startRig(t, smallBodies)
	post := func(body io.Reader, headers []string) string {
		response, err := open("POST", r.url+r.v3+"/topics/t/records", "-", body, headers...)
		check(t, err)
		text, err := io.ReadAll(response.Body)
		check(t, err)
		check(t, response.Body.Close())
		return fmt.Sprintf("%d close=%t %s", response.StatusCode, response.Close, text)
	}
	const refused = `{"timestamp":"noon"}`
	for name, c := range map[string]struct {
		body, status string
		headers      []string
	}{
		"one refused record": {body: refused, status: "400"},
		"one among others":   {body: "{}" + refused + "{}", status: "400"},
		"the largest body":   {body: "{}" + strings.Repeat(" ", smallBodyBytes-2-len(refused)) + refused, status: "400"},
		"the most records":   {body: refused + strings.Repeat("{}", 9999), status: "400"},
		"after status 100":   {body: refused, status: "400", headers: []string{"Expect", "100-continue"}},
		"compressed":         {body: "{}", status: "415", headers: []string{"Content-Encoding", "gzip"}},
		"empty":              {status: "422"},
	} {
		want := post(strings.NewReader(c.body), c.headers)
		if got := post(chunked(c.body), c.headers); got != want || !strings.HasPrefix(got, c.status) {
			t.Errorf("%s: got %.200s, want %.200s", name, got, want)
		}
	}
	if status, reports := postV3(r, chunked(`{"partition_id":0}`)); status != 200 || len(reports) != 1 || *reports[0].Offset != 0 {
		t.Errorf("got %d %s", status, r.encode(reports))
	}
	if logs := r.stored(); len(logs[0]) != 1 || len(logs[1])+len(logs[2]) > 0 {
		t.Errorf("the partitions have %d, %d and %d records", len(logs[0]), len(logs[1]), len(logs[2]))
	}
}

func TestAStreamBeginsForAClientThatWaits(t *testing.T) {
	t.Parallel()
	// The wait outlasts the timeout of an ordinary request.
	r := startRig(t, "client.timeout.ms=900")
	const record = `{"value":{"type":"STRING","data":"abc"}}`
	// What a client has sent when it starts to wait: for the headers, inside a record, or for a report.
	cuts := []int{0, 10, len(record)}
	var uploads []upload
	for _, headers := range []string{"", expectContinue} {
		for _, cut := range cuts {
			u := startUpload(r, headers)
			u.send(record[:cut])
			uploads = append(uploads, u)
		}
	}
	for i, u := range uploads {
		reports := u.expectStatus(200)
		u.send(record[cuts[i%len(cuts)]:])
		u.expectReport(reports, `"size":3`)
		u.send(`{"timestamp":"noon"}`)
		u.expectReport(reports, `"error_code":400`)
		u.send(record)
		u.expectReport(reports, `"size":3`)
		u.end()
		u.expectEnd(reports)
	}
}

func TestAStreamThatFailsDoesNotWaitForItsClient(t *testing.T) {
	t.Parallel()
	r := startRig(t, "idle.timeout.ms=600000")
	uploads := []upload{startUpload(r, ""), startUpload(r, expectContinue)}
	for _, u := range uploads {
		u.send("[")
	}
	for _, u := range uploads {
		reports := u.expectStatus(200)
		u.expectReport(reports, `"error_code":400`)
		u.expectEnd(reports)
		u.expectEnd(u.in)
	}
}

func TestAnEndlessStreamLosesNoByteWithTheLeastMemory(t *testing.T) {
	t.Parallel()
	r := startRig(t, smallBodies, "max.buffered.request.bytes=65536")
	value := func(i int) string { return fmt.Sprintf("%0300d", i) }
	u := startUpload(r, "")
	go func() {
		var err error
		for i := 0; err == nil; i++ { // until the connection is closed
			_, err = fmt.Fprintf(u.chunks, `{"partition_id":0,"value":{"type":"STRING","data":%q}}`, value(i))
		}
	}()
	reports := u.expectStatus(200)
	const records = 1000
	for i := range records {
		u.expectReport(reports, fmt.Sprintf(`"offset":%d,`, i))
	}
	check(t, u.conn.Close())
	for i, record := range r.stored()[0] {
		if string(record.Value) != value(i) {
			t.Fatalf("record %d is %s", i, record.Value)
		}
	}
}

func TestAStreamGetsBackTheMemoryOfItsWait(t *testing.T) {
	t.Parallel()
	r := startRig(t, smallBodies, "max.buffered.request.bytes=131072")
	for range 4 { // all stay open
		u := startUpload(r, "")
		u.send(strings.Repeat(" ", smallBodyBytes+1) + "{}")
		u.expectReport(u.expectStatus(200), `"error_code":200`)
	}
}

func TestAChunkedRequestWithoutMemoryIsRefused(t *testing.T) {
	t.Parallel()
	r := startRig(t, smallBodies, "max.buffered.request.bytes=131072")
	// Three requests have each reserved a quarter of the memory when they get the status 100.
	for range 3 {
		conn, err := net.Dial("tcp", strings.TrimPrefix(r.url, "http://"))
		check(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		_, err = fmt.Fprintf(conn, "POST %s/topics/t/records HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: 32768\r\n\r\n", r.v3)
		check(t, err)
		upload{t: t, in: bufio.NewReader(conn)}.expectStatus(100)
	}
	u := startUpload(r, "")
	u.send(strings.Repeat(" ", 40_000))
	u.expectStatus(429)
}

func TestAStreamDoesNotBeginInAProxyThatStops(t *testing.T) {
	t.Parallel()
	r := startRig(t)
	u := startUpload(r, expectContinue)
	u.send("{}")
	go r.stop()
	u.expectStatus(503)
	check(t, u.conn.Close())
}

func TestAChunkedRequestThatBreaksOffWritesNothing(t *testing.T) {
	t.Parallel()
	r := startRig(t)
	u := startUpload(r, expectContinue)
	u.send("{}")
	check(t, u.conn.(*net.TCPConn).CloseWrite())
	u.expectStatus(400)
	if logs := r.stored(); len(logs[0])+len(logs[1])+len(logs[2]) > 0 {
		t.Errorf("the topic has %s", r.encode(logs))
	}
}
