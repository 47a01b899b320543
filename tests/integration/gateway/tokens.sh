# lambdainvoke token and the console's route form, against JWT and Cognito authorizers
cd "$(dirname "$0")/.." || exit 1
exec "${PYTHON:-python3}" -m gateway.tokens
