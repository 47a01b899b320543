# node.mk - the npm package: its JavaScript, and one WebAssembly module with the library, cJSON and libyaml. It uses the target wasi of platforms.mk.

NODE_DIR := $(BUILD)/node
NODE_WASM := $(CROSS)/wasi/lambdainvoke.wasm
NODE_OBJECTS := $(patsubst examples/node/c/%.c,$(CROSS)/wasi/node/%.o,$(wildcard examples/node/c/*.c)) $(call cross_objects,wasi)
# Tests and benchmarks fetch nothing, so they build the package only if all-deps or an earlier `make node` has.
CAN_BUILD_NODE = $(and $(shell command -v npm),$(wildcard $(THIRD_PARTY)/libyaml.license),$(wildcard $(VENV)/lib/*/site-packages/ziglang $(VENV)/zig))

# The compiler may be installed by this rule, so a second make has to look for it.
.PHONY: node node-package
node: $(SINGLE)/lambdainvoke.c ## the package for Node.js on every system, packed: npm install build/lambdainvoke-VERSION.tgz
	@command -v npm >/dev/null || { echo 'npm is missing: install Node.js 20 or later'; exit 1; }
	$(Q)PYTHON='$(PYTHON)' VENV='$(VENV)' sh .ci/needs.sh node
	+$(Q)$(MAKE) --no-print-directory $$([ ! -d $(VENV)/zig ] || echo PYTHON_NOW=$(VENV)/zig/bin/python) node-package

node-package: $(NODE_WASM)
	$(call say,NODE,$(NODE_DIR))
	$(Q)rm -rf $(NODE_DIR) && mkdir -p $(NODE_DIR) && cp -R LICENSE $(NODE_WASM) examples/node/src $(wildcard $(addprefix examples/node/*.,js mjs ts mts md)) $(NODE_DIR)
	$(Q)cp $(THIRD_PARTY)/cjson.license $(NODE_DIR)/LICENSE.cjson && cp $(THIRD_PARTY)/libyaml.license $(NODE_DIR)/LICENSE.libyaml
	$(Q)zig=$$($(PYTHON_NOW) -c 'import ziglang; print(ziglang.__path__[0])') && cp "$$zig/LICENSE" $(NODE_DIR)/LICENSE.zig && \
	    (cd "$$zig/lib/libc" && tail -n +1 wasi/LICENSE wasi/LICENSE-MIT wasi/libc-bottom-half/cloudlibc/LICENSE musl/COPYRIGHT) \
	    > $(NODE_DIR)/LICENSE.wasi-libc
	$(Q)sed 's|@VERSION@|$(VERSION)|' examples/node/package.json.in > $(NODE_DIR)/package.json
	$(Q)cd $(NODE_DIR) && npm pack --silent --pack-destination '$(abspath $(BUILD))' > /dev/null
	@ls $(BUILD)/lambdainvoke-$(VERSION).tgz

$(CROSS)/wasi/node/%.o: examples/node/c/%.c examples/node/c/addon.h $(wildcard lib/base/private.h lib/base/private/*.h include/lambdainvoke/*.h)
	$(call say,CC,$<)
	$(Q)mkdir -p $(@D) && $(cc.wasi) $(CROSS_FLAGS) $(WARN) -Iinclude -Ilib -c -o $@ $<

# The stack has the size that a native thread has. It comes first in memory, so an overflow traps.
$(NODE_WASM): $(NODE_OBJECTS) lib/packaging/wasm-longjmp.s
	$(call say,LD,$@)
	$(Q)$(cc.wasi) $(CROSS_OPTIMIZATION) -s -mexec-model=reactor -Wl,--gc-sections,-z,stack-size=8388608 -o $@ $^

BENCH_NODE = $(if $(CAN_BUILD_NODE),$(O)/bench/bench_node)
$(O)/bench/bench_node: node bench/bench_node.js
	$(Q)mkdir -p $(@D)/node_modules && ln -sfn $(abspath $(NODE_DIR)) $(@D)/node_modules/lambdainvoke
	$(Q)printf '#!/bin/sh\nNODE_PATH=%s exec node %s %s\n' '$(abspath $(@D))/node_modules' '$(abspath bench/bench_node.js)' \
	    '$(abspath $(BUILD))/lambdainvoke-$(VERSION).tgz' > $@ && chmod +x $@
