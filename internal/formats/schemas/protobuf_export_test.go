package schemas_test

import (
	"flag"
	"math/rand/v2"
	"os"
	"testing"

	"barnabas/internal/formats/schemas"
)

var writeProtobuf = flag.String("write-protobuf", "", "write the generated Protobuf schemas to this file, one per line, for test/compat")

func TestGeneratedProtobufTextIsStable(t *testing.T) {
	var lines []byte
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(15, seed))
		var messages [2][5]protoField
		for i := range 10 {
			messages[i/5][i%5] = randomProtoField(r)
		}
		text := protoText(pick(r, "proto2", "proto3"), messages)
		stored := mustParse(t, schemas.Protobuf, text).Text()
		if again := mustParse(t, schemas.Protobuf, stored).Text(); again != stored {
			t.Fatalf("seed %d: %s\nis stored as %s", seed, stored, again)
		}
		lines = append(lines, text+"\n"...)
	}
	if *writeProtobuf != "" {
		if err := os.WriteFile(*writeProtobuf, lines, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
