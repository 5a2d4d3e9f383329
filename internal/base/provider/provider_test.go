package provider

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReferencesStayInTheirDirectory(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "bytes"), []byte("1"), 0o600); err != nil {
		t.Fatal(err)
	}
	if value, ok, err := lookupInDirectory(dir, "../"+filepath.Base(dir)+"/bytes", nil); ok || err != nil {
		t.Errorf("a key that is a path: %q, %v", value, err)
	}
	if within("/etc/../secret", []string{"/etc"}) || !within("/etc/a/../b", []string{"/etc"}) {
		t.Error("allowed.paths can be left by ..")
	}
}

func TestAFileOfADirectoryIsTextOrAnError(t *testing.T) {
	dir := t.TempDir()
	for name, data := range map[string]string{"marked": "\xff\xfe\xe9\x00", "invalid": "caf\xe9"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if value, _, err := lookupInDirectory(dir, "marked", nil); value != "é" || err != nil {
		t.Errorf("got %q, %v", value, err)
	}
	if value, _, err := lookupInDirectory(dir, "invalid", nil); err == nil || !strings.Contains(err.Error(), "invalid: line 1: byte 0xE9") {
		t.Errorf("got %q, %v", value, err)
	}
}

func TestCVE_2024_31141_AllowedPathsHoldAgainstLinks(t *testing.T) {
	root := t.TempDir()
	at := func(name string) string { return root + "/" + name }
	err := errors.Join(os.MkdirAll(at("volume/..data"), 0o700), os.MkdirAll(at("private/sub"), 0o700),
		os.WriteFile(at("volume/..data/f"), []byte("k=v"), 0o600), os.WriteFile(at("private/f"), []byte("k=v"), 0o600),
		os.Symlink("volume", at("allowed")), os.Symlink("..data/f", at("volume/inside")), os.Symlink("../private/f", at("volume/outside")),
		os.Symlink("../private", at("volume/directory")), os.Symlink("../private/sub", at("volume/sub")))
	if err != nil {
		t.Fatal(err)
	}
	allowed := []string{at("allowed")}
	for file, want := range map[string]bool{
		"allowed/inside": true, "allowed/outside": false, "allowed/directory/f": false, "allowed/sub/../f": false, "allowed/../private/f": false,
	} {
		if _, ok, err := lookupInFile(at(file), "k", allowed); ok != want || err != nil {
			t.Errorf("the file provider reads %s: %t, %v", file, ok, err)
		}
		dir, key := filepath.Split(at(file))
		if _, ok, err := lookupInDirectory(dir, key, allowed); ok != want || err != nil {
			t.Errorf("the directory provider reads %s: %t, %v", file, ok, err)
		}
	}
}
