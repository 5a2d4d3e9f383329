package transform

import (
	"strings"
	"testing"

	"barnabas/connect"
)

func TestDocumentStateDropsNoTruncationWithoutADecision(t *testing.T) {
	r := itemEvents()[3]
	keep, err := configured(t, newStep(documentClass)).Apply(t.Context(), &r)
	if keep || !connect.IsFatal(err) || !strings.Contains(err.Error(), "truncate.handling.mode=skip") {
		t.Errorf("kept: %v, error: %v", keep, err)
	}
	keep, err = configured(t, newStep(documentClass, "truncate.handling.mode", "skip")).Apply(t.Context(), &r)
	if keep || err != nil {
		t.Errorf("decided: kept: %v, error: %v", keep, err)
	}
}
