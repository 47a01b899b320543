# routes, authorizers, rules, subscriptions and mappings invoke the functions of another stack
cd "$(dirname "$0")/.." || exit 1
exec "${PYTHON:-python3}" -m deploy.other_stacks
