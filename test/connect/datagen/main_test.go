package datagen

import (
	"log/slog"
	"testing"

	"barnabas/test/kit"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func longForm(t *testing.T) {
	if testing.Short() {
		t.Skip("it belongs to the long form")
	}
	slog.SetDefault(slog.New(slog.DiscardHandler)) // the clients warn about each killed broker
}

func build(t *testing.T) *kit.Barnabas {
	barnabas, err := kit.BuildBarnabas(t.TempDir())
	check(t, err)
	return barnabas
}
