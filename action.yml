name: Comitia
description: Install Comitia, and check a TLA+ or PlusCal specification or validate traces against one.
inputs:
  arguments:
    description: The arguments of `comitia`, such as `check specs/Lock.tla`. Without them, Comitia is only installed.
    default: ""
runs:
  using: composite
  steps:
    - id: python
      uses: actions/setup-python@v5
      with:
        python-version: "3.13"
        update-environment: false
    - name: Install Comitia
      shell: bash
      env:
        PYTHON: ${{ steps.python.outputs.python-path }}
      run: |
        folder=$RUNNER_TEMP/comitia
        if [ ! -d "$folder/commands" ]; then
          "$PYTHON" -m venv "$folder"
          "$folder/bin/pip" install --quiet "$GITHUB_ACTION_PATH"
          mkdir "$folder/commands"
          ln -s "$folder"/bin/comitia* "$folder/commands"
        fi
        echo "$folder/commands" >>"$GITHUB_PATH"
    - name: Run Comitia
      if: inputs.arguments != ''
      shell: bash
      env:
        ARGUMENTS: ${{ inputs.arguments }}
      # The arguments are split like a shell's, but nothing in them is expanded or run.
      run: >-
        "$RUNNER_TEMP/comitia/bin/python" -c
        'import os, shlex; os.execvp("comitia", ["comitia", *shlex.split(os.environ["ARGUMENTS"])])'
