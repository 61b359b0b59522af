# Sourced by .ci/run and .ci/full: installs the package and its test tools in a temporary environment, $bin.
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
"${PYTHON:-python3}" -m venv "$scratch/venv"
bin=$scratch/venv/bin
# Hundreds of tests start the command, which would otherwise compile its sources each time.
unset PYTHONDONTWRITEBYTECODE

step() {
    printf '== %s\n' "$*"
    "$@"
}

# uv unpacks the large wheels in parallel, where pip takes minutes.
step "$bin/pip" install --quiet --disable-pip-version-check uv
step "$bin/uv" pip install --quiet --python "$bin/python" -e '.[dev]'
# The tests of the HTML page drive the system's browser.
if ! command -v chromium google-chrome >/dev/null && [ ! -d '/Applications/Google Chrome.app' ]; then
    sudo=$([ "$(id -u)" = 0 ] || echo sudo)
    step $sudo apt-get update -qq
    step $sudo env DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends chromium >/dev/null
fi
