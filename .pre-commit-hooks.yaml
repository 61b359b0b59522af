- id: comitia-translate
  name: translate PlusCal
  description: Keep the translation of each PlusCal algorithm up to date.
  entry: comitia translate --only-pluscal
  language: python
  files: \.tla$
- id: comitia-parse
  name: parse TLA+
  description: Report syntax errors and semantic errors in TLA+ modules.
  entry: comitia parse
  language: python
  files: \.tla$
