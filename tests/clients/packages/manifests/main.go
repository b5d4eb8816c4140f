// Reads Kubernetes manifests from standard input and prints each as a line of JSON. Exits with an error if a manifest
// has a field or value that the Kubernetes API types reject. Custom resources are not validated.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	policy "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/runtime"
	strict "k8s.io/apimachinery/pkg/runtime/serializer/json"
	"k8s.io/apimachinery/pkg/util/yaml"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{apps.AddToScheme, core.AddToScheme, policy.AddToScheme} {
		if err := add(scheme); err != nil {
			return err
		}
	}
	options := strict.SerializerOptions{Yaml: true, Strict: true}
	decoder := strict.NewSerializerWithOptions(strict.DefaultMetaFactory, scheme, scheme, options)
	documents := yaml.NewYAMLReader(bufio.NewReader(os.Stdin))
	for {
		text, err := documents.Read()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		var content map[string]any
		if err := yaml.Unmarshal(text, &content); err != nil {
			return fmt.Errorf("%w in:\n%s", err, text)
		} else if content == nil {
			continue
		}
		if _, _, err := decoder.Decode(text, nil, nil); err != nil && !runtime.IsNotRegisteredError(err) {
			return fmt.Errorf("%w in:\n%s", err, text)
		}
		if err := json.NewEncoder(os.Stdout).Encode(content); err != nil {
			return err
		}
	}
}
