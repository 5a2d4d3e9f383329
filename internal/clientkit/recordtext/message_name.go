package recordtext

import (
	"fmt"
	"slices"
	"strings"
)

// FullMessageName returns the one of the full names of Protobuf messages that name means, or "" for none. A name
// that is not itself among them may lack its package and its enclosing messages. It fails if several names fit.
func FullMessageName(fullNames []string, name string) (string, error) {
	if slices.Contains(fullNames, name) {
		return name, nil
	}
	found := ""
	for _, full := range fullNames {
		if scope, ok := strings.CutSuffix(full, name); !ok || !strings.HasSuffix(scope, ".") {
			continue
		}
		if found != "" {
			return "", fmt.Errorf("the message %.100q can mean %.200s or %.200s; write its full name", name, found, full)
		}
		found = full
	}
	return found, nil
}
