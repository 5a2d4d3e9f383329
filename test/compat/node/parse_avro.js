// Parses schemas with avsc. See the type printed in registry_texts_test.go.
const avro = require('avsc');
const fs = require('fs');

for (const line of fs.readFileSync(0, 'utf8').trimEnd().split('\n')) {
  const registry = {};
  try {
    for (const file of JSON.parse(line).files) {
      avro.Type.forSchema(JSON.parse(file.text), { registry });
    }
    console.log('ok');
  } catch (error) {
    console.log(JSON.stringify(String(error)));
  }
}
