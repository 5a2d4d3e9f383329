package run

import (
	"fmt"
	"testing"
)

func TestOnlyUnchangedPagesOfTheProgramAreUnmapped(t *testing.T) {
	var smaps string
	for _, m := range []struct {
		header          string
		anonymous, swap int
	}{
		{"1000-2000 r-xp 00000000 fe:00 7 /opt/a b/barnabas", 0, 0},
		{"2000-3000 r--p 00001000 fe:00 7 /opt/a b/barnabas", 0, 0},
		{"3000-4000 r--p 00002000 fe:00 7 /opt/a b/barnabas", 4, 0},
		{"4000-5000 r--p 00003000 fe:00 7 /opt/a b/barnabas", 0, 4},
		{"5000-6000 rw-p 00004000 fe:00 7 /opt/a b/barnabas", 0, 0},
		{"6000-7000 r-xp 00000000 fe:00 8 /lib/libc.so", 0, 0},
		{"7000-8000 r--p 00000000 00:00 0", 0, 0},
	} {
		smaps += fmt.Sprintf("%s\nRss: 0 kB\nAnonymous: %d kB\nSwap: %d kB\nVmFlags: rd ex mr mw me\n", m.header, m.anonymous, m.swap)
	}
	if got := unchangedMappings(smaps, 0x1800); len(got) != 2 || got[0].start != 0x1000 || got[1].end != 0x3000 {
		t.Errorf("%+v", got)
	}
	if got := unchangedMappings(smaps, 0x7800); got != nil {
		t.Errorf("code outside a file: %+v", got)
	}
	if err := unmapProgram(); err != nil {
		t.Error(err)
	}
}
