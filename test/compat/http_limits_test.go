package compat

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// memoryCap bounds the resident size of a service with the default limits.
const memoryCap = 400 << 20

// send starts a request whose body has the declared length. It keeps writing in the background,
// because a refusal can come before the end of the body.
func send(t *testing.T, s *kit.Service, request string, declared int, body []byte) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", strings.TrimPrefix(s.URL, "http://"))
	noError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	noError(t, conn.SetDeadline(time.Now().Add(testwait.Limit)))
	mediaType := "application/json"
	if strings.HasPrefix(request, "POST /topics/") {
		mediaType = "application/vnd.kafka.json.v2+json"
	}
	head := fmt.Appendf(nil, "%s HTTP/1.1\r\nHost: localhost\r\nContent-Type: %s\r\nContent-Length: %d\r\n\r\n", request, mediaType, declared)
	go func() { _, _ = (&net.Buffers{head, body}).WriteTo(conn) }()
	return conn
}

// outcome returns the status of a response, and an error unless a refusal is JSON with a message.
// It leaves the body of a success unread, as a slow client does.
func outcome(conn net.Conn) (status int, message string, err error) {
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return 0, "", err
	}
	var refusal struct{ Message string }
	if response.StatusCode >= 400 {
		err = json.NewDecoder(io.LimitReader(response.Body, 64<<10)).Decode(&refusal)
		if refusal.Message == "" {
			err = errors.Join(err, errors.New("the response has no message"))
		}
	}
	return response.StatusCode, refusal.Message, err
}

type badInput struct {
	name, request, body string
	// The request is sent once alone, and then by so many clients at once, which may also get 429.
	clients, status int
	message         string
}

func (c badInput) run(t *testing.T, s *kit.Service) {
	body := []byte(c.body)
	for _, clients := range []int{1, c.clients} {
		var all sync.WaitGroup
		for range clients {
			conn := send(t, s, c.request, len(body), body)
			all.Go(func() {
				status, message, err := outcome(conn)
				if err != nil || ((status != c.status || !strings.Contains(message, c.message)) && (status != 429 || clients == 1)) {
					t.Errorf("one of %d clients got %d %.200s, %v", clients, status, message, err)
				}
			})
		}
		all.Wait()
	}
	checkPeak(t, s)
}

func checkPeak(t *testing.T, s *kit.Service) {
	t.Helper()
	peak, err := s.PeakMemory()
	t.Logf("peak of %d MiB", peak>>20)
	if err != nil || peak > memoryCap {
		t.Errorf("the peak is above the cap of %d MiB: %v", memoryCap>>20, err)
	}
}

// repeated returns n items with commas between them. A # in the item becomes its number.
func repeated(item string, n int) string {
	if !strings.Contains(item, "#") {
		return strings.Repeat(item+",", n-1) + item
	}
	items := make([]string, n)
	for i := range items {
		items[i] = strings.ReplaceAll(item, "#", fmt.Sprint(i+1))
	}
	return strings.Join(items, ",")
}

func schemaBody(kind, text string) string {
	return fmt.Sprintf(`{"schemaType":%q,"schema":%q}`, kind, text)
}

func registryInputs() []badInput {
	const register = "POST /subjects/s/versions"
	return []badInput{
		{"malformed", register, `{"schema":"` + strings.Repeat("x", 15<<20), 24, 400, "Malformed JSON"},
		{"oversized", register, strings.Repeat(" ", 17<<20), 24, 413, "max.request.body.bytes"},
		{"oversized schema", register, schemaBody("AVRO", strings.Repeat("x", 15<<20)), 8, 422, "larger than"},
		{"deep body", register, strings.Repeat("[", 1<<20), 24, 400, "nested"},
		{"many values", register, `{"schema":"1","references":[` + repeated("{}", 5<<20) + "]}", 8, 413, "values"},
		{"many values in small bodies", register, `{"schema":"1","references":[` + repeated("{}", 90_000) + "]}", 64, 422, "references"},
		{"deep Avro", register, schemaBody("AVRO", strings.Repeat("[", 500_000)), 24, 422, "nested"},
		{"deep JSON Schema", register, schemaBody("JSON", strings.Repeat(`{"not":`, 100_000)), 24, 422, "nested"},
		{"deep Protobuf", register, schemaBody("PROTOBUF", strings.Repeat("message M {", 50_000)), 24, 422, "nested"},
		{"wide JSON Schema", register, schemaBody("JSON", `{"anyOf":[`+repeated("{}", 200_000)+"]}"), 32, 422, "subschemas"},
		{"wide Protobuf", register, schemaBody("PROTOBUF", `syntax="proto3";`+strings.ReplaceAll(repeated("message M#{}", 30_000), ",", "")+"message M1{}"), 12, 422, "M1"},
		{"cycle of $ref", register, schemaBody("JSON", `{"$ref":"#/definitions/a","definitions":{"a":{"$ref":"#"}}}`), 24, 422, "Invalid schema"},
		{"reference to itself", register, `{"schema":"\"R\"","references":[{"name":"R","subject":"s","version":1}]}`, 24, 422, "does not exist"},
		{"unread responses", "GET /schemas", "", 96, 200, ""},
	}
}

func proxyInputs() []badInput {
	const produce, instance = "POST /topics/t", "POST /consumers/g/instances/c"
	const batch = "POST /v3/clusters/" + kit.ClusterID + "/topics/t/records:batch"
	return []badInput{
		{"malformed", produce, `{"records":[{"value":"` + strings.Repeat("x", 15<<20), 24, 400, "Malformed JSON"},
		{"oversized", produce, strings.Repeat(" ", 17<<20), 24, 413, "max.request.body.bytes"},
		{"deep", produce, `{"records":[{"value":` + strings.Repeat("[", 1<<20), 24, 400, "nested"},
		{"many records", produce, `{"records":[` + repeated("{}", 1_000_000) + "]}", 8, 413, "records"},
		{"many values", batch, `{"entries":[` + repeated("0", 7<<20) + "]}", 8, 400, "values"},
		{"many partitions", instance + "/offsets", `{"offsets":[` + repeated("{}", 5<<20) + "]}", 4, 413, "values"},
		{"long pattern", instance + "/subscription", `{"topic_pattern":"` + strings.Repeat("(a|b)", 1<<20) + `"}`, 4, 422, "topic_pattern"},
		{"large batches", produce, `{"records":[` + repeated(`{"value":"`+strings.Repeat("x", 100_000)+`"}`, 120) + "]}", 16, 200, ""},
	}
}

func TestBadInputIsRefusedWithinTheMemoryCap(t *testing.T) {
	s := startServices(t, "client.timeout.ms=120000")
	noError(t, createTopic(s.bootstrap, "t"))
	succeed(t, s.proxy, "POST /consumers/g", "", `{"name":"c"}`)
	for i := range 8 {
		succeed(t, s.registry, fmt.Sprint("POST /subjects/large", i, "/versions"), "", schemaBody("JSON", `{"title":"`+strings.Repeat("x", 900_000)+`"}`))
	}
	for _, c := range registryInputs() {
		t.Run("registry/"+c.name, func(t *testing.T) { c.run(t, s.registry) })
	}
	for _, c := range proxyInputs() {
		t.Run("proxy/"+c.name, func(t *testing.T) { c.run(t, s.proxy) })
	}
}

func TestSlowClientsDoNotShutOthersOut(t *testing.T) {
	s := startServices(t, "client.timeout.ms=2000")
	start := slices.Repeat([]byte(" "), 64<<10)
	for service, request := range map[*kit.Service]string{s.registry: "POST /compatibility/subjects/s/versions", s.proxy: "POST /consumers/g"} {
		var slow []net.Conn
		for range 600 {
			slow = append(slow, send(t, service, request, 16<<20, start))
		}
		if status, response, err := service.Call(request, "", `{"schema":"\"int\""}`); status != 200 {
			t.Errorf("another client got %d %s, %v", status, response, err)
		}
		for _, conn := range slow {
			if status, message, err := outcome(conn); err != nil || (status != 408 && status != 429) {
				t.Fatalf("a slow client got %d %s, %v", status, message, err)
			}
		}
		checkPeak(t, service)
	}
}
