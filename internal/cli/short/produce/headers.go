package produce

import (
	"strings"

	"barnabas/client"
	"barnabas/internal/cli/short"
)

// parseHeaders returns the headers that the command line gives every record.
func parseHeaders(c *short.Call) (headers []client.Header, err error) {
	chosen := c.Get("header-separator")
	if c.Has("header-separator") && chosen == "" {
		return nil, short.Usagef("--header-separator must not be empty")
	}
	for _, text := range c.All("header") {
		separator := chosen
		if chosen == "" {
			separator = usualSeparator(text)
		}
		name, value, found := strings.Cut(text, separator)
		if !found || name == "" {
			return nil, short.Usagef("--header must have the form NAME%sVALUE", separator)
		}
		// ns:name=value and trace:abc== have the same shape, and only the user knows which is meant.
		if other, _, ambiguous := strings.Cut(name, ":"); ambiguous && other != "" && chosen == "" {
			return nil, short.Usagef("--header is ambiguous: add --header-separator '=' if its name is %q, or --header-separator ':' if it is %q", name, other)
		}
		headers = append(headers, client.Header{Key: name, Value: append([]byte{}, value...)})
	}
	return headers, nil
}

// usualSeparator prefers the equals sign. rpk and Kafka's console producer have a colon after the name.
func usualSeparator(text string) string {
	if strings.Contains(text, ":") && !strings.Contains(text, "=") {
		return ":"
	}
	return "="
}
