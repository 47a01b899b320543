# Breakpoints bind and stop in real VS Code, which is conda-forge's code-server.
unshare -rn true 2>/dev/null || { echo 'network namespaces are not allowed here'; exit 77; }
sh .ci/needs.sh vscode || exit 1
cd tests/integration || exit 1
# shellcheck disable=SC2016  # the inner shell expands it
exec unshare -rn sh -c 'ip link set lo up && exec "$PYTHON" -m develop.vscode.check'
