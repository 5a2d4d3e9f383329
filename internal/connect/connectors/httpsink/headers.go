package httpsink

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"barnabas/connect"
)

// header is a configured header. Its name is canonical.
type header struct {
	name  string
	value template
}

type headerSettings struct {
	configured []header
	// forwarded names the headers of a record that are sent.
	forwarded []string
	secrets   []string
}

func (h *headerSettings) define(k *connect.Keys) {
	var plain, sensitive, separator string
	k.Password(&plain, "headers", "Headers, as in Content-Type:application/json|X-Id:${key}. Values are templates. The key is hidden because it often has credentials.").Importance("HIGH")
	k.Password(&sensitive, "sensitive.headers", "More headers, whose values are removed from the responses that errors quote.")
	k.String(&separator, "header.separator", "|", "What separates the headers.")
	k.List(&h.forwarded, "forwarded.record.headers", "", "The names of the record's headers to send as HTTP headers. A configured header of the same name takes precedence.")
	k.Validate(func() error {
		first, plainErr := parseHeaders(plain, separator)
		second, sensitiveErr := parseHeaders(sensitive, separator)
		h.configured = slices.Concat(first, second)
		for i, one := range h.configured {
			if i >= len(first) || looksSecret(one.name) {
				h.secrets = append(h.secrets, one.secrets()...)
			}
		}
		return errors.Join(invalid("headers", plainErr), invalid("sensitive.headers", sensitiveErr), invalid("forwarded.record.headers", h.checkForwarded()))
	})
}

func (h *headerSettings) checkForwarded() error {
	for i, name := range h.forwarded {
		h.forwarded[i] = http.CanonicalHeaderKey(name)
		if !isHeaderName(name) || controlsTransport(h.forwarded[i]) {
			return fmt.Errorf("a record cannot set the header %q", name)
		}
	}
	h.forwarded = slices.DeleteFunc(h.forwarded, func(name string) bool {
		return slices.ContainsFunc(h.configured, func(one header) bool { return one.name == name })
	})
	return nil
}

func parseHeaders(text, separator string) (headers []header, err error) {
	for i, item := range splitList(text, separator) {
		if strings.TrimSpace(item) == "" {
			continue
		}
		name, value, found := strings.Cut(item, ":")
		one := header{name: http.CanonicalHeaderKey(strings.TrimSpace(name))}
		value = strings.TrimSpace(value)
		if !found || !isHeaderName(one.name) || !isHeaderValue(value) {
			return nil, fmt.Errorf("header %d must have the form Name:value, without variables in the name or control characters", i+1)
		}
		one.value, err = parseTemplate(value)
		if err != nil {
			return nil, fmt.Errorf("header %d: %w", i+1, err)
		}
		if controlsTransport(one.name) && len(one.value.variables) > 0 {
			return nil, fmt.Errorf("the header %s cannot contain variables", one.name)
		}
		if one.name == "Content-Length" || one.name == "Transfer-Encoding" {
			return nil, fmt.Errorf("the connector sets the header %s itself", one.name)
		}
		headers = append(headers, one)
	}
	return headers, nil
}

// secrets returns the words of the value but the names of common schemes, and the values of pairs such as cookies.
func (h header) secrets() (found []string) {
	for word := range strings.FieldsSeq(strings.Join(h.value.literals, " ")) {
		if word == "Bearer" || word == "Basic" {
			continue
		}
		found = append(found, word)
		for pair := range strings.FieldsFuncSeq(word, func(r rune) bool { return r == ';' || r == ',' }) {
			_, value, _ := strings.Cut(pair, "=")
			found = append(found, strings.Trim(value, `"`))
		}
	}
	return found
}

func looksSecret(name string) bool {
	name = strings.ToLower(name)
	return slices.ContainsFunc([]string{"auth", "key", "token", "secret", "password", "cookie", "signature"},
		func(word string) bool { return strings.Contains(name, word) })
}

// controlsTransport reports whether a header decides where a request goes or where it ends.
func controlsTransport(name string) bool {
	return slices.Contains([]string{"Host", "Content-Length", "Transfer-Encoding", "Connection", "Upgrade", "Trailer", "Te"}, name)
}

func isHeaderName(name string) bool {
	return name != "" && !slices.ContainsFunc([]byte(name), func(c byte) bool {
		return !isAlphanumeric(c) && strings.IndexByte("!#$%&'*+-.^_`|~", c) < 0
	})
}

func isHeaderValue(value string) bool {
	return !strings.ContainsFunc(value, func(r rune) bool { return (r < ' ' && r != '\t') || r == 0x7f })
}

func checkHeaderValue(value string) (string, error) {
	if !isHeaderValue(value) {
		return "", errors.New("a header cannot contain a control character")
	}
	return value, nil
}

// lines returns a record's headers as lines of "Name:value", a form that can be compared. It is
// unambiguous because no value has a line break.
func (h *headerSettings) lines(r *connect.Record) (string, error) {
	var out strings.Builder
	for _, one := range h.configured {
		value, err := one.value.expand(r, checkHeaderValue)
		if err != nil {
			return "", fmt.Errorf("the header %s: %w", one.name, err)
		}
		out.WriteString(one.name + ":" + value + "\n")
	}
	for _, name := range h.forwarded {
		for _, own := range slices.Backward(r.Headers) {
			if !strings.EqualFold(own.Key, name) {
				continue
			}
			value, err := checkHeaderValue(textOf(own.Value))
			if err != nil {
				return "", fmt.Errorf("the header %s: %w", name, err)
			}
			out.WriteString(name + ":" + value + "\n")
			break
		}
	}
	return out.String(), nil
}

// headerOf parses a result of lines.
func headerOf(lines string) http.Header {
	all := http.Header{}
	for line := range strings.Lines(lines) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ":")
		all[name] = append(all[name], value)
	}
	return all
}

// variesByRecord reports whether the records of a topic can have different headers.
func (h *headerSettings) variesByRecord() bool {
	return len(h.forwarded) > 0 || slices.ContainsFunc(h.configured, func(one header) bool { return one.value.variesByRecord() })
}
