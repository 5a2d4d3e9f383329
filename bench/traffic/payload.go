package traffic

import (
	"fmt"
	"math/rand/v2"
	"sync"
)

// logLines returns values of RecordBytes, each a run of JSON log lines. There are more than any batch
// holds, so no codec finds one twice. zstd shrinks them to about a quarter.
var logLines = sync.OnceValue(func() [][]byte {
	r := rand.New(rand.NewPCG(1, 2))
	levels := []string{"INFO", "INFO", "INFO", "DEBUG", "WARN"}
	routes := []string{"orders", "carts", "users", "payments", "search", "stock"}
	values := make([][]byte, 4096)
	for i := range values {
		var value []byte
		for len(value) < RecordBytes {
			value = fmt.Appendf(value, `{"time":"2026-01-01T10:%02d:%02d.%03dZ","level":%q,"host":"web-%d","path":"/api/%s/%d","status":200,"millis":%d,"trace":"%016x"}`,
				i/70, r.IntN(60), r.IntN(1000), levels[r.IntN(len(levels))], r.IntN(20), routes[r.IntN(len(routes))], r.IntN(100_000), r.IntN(300), r.Uint64())
		}
		values[i] = value[:RecordBytes]
	}
	return values
})
