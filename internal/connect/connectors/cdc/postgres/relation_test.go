package postgres

import (
	"testing"

	"barnabas/internal/connect/connectors/cdc"
)

func TestEmptyTextIsNotNull(t *testing.T) {
	cells := copyCells(nil, new(cdc.Scratch), [][]byte{nil, {}})
	if len(cells) != 2 || cells[0].kind != cellNull || cells[1].kind != cellText {
		t.Errorf("NULL and an empty text become %+v", cells)
	}
}
