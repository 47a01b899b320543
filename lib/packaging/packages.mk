# packages.mk - what others install of this library; read by the Makefile.

# ---- one source file, and one more for each part: of what its shared library has, with a copy of the core's lowest files too

SINGLE := $(BUILD)/single/lambdainvoke-single-$(VERSION)
SINGLE_SRC := $(CORE_SRC) $(foreach p,$(PARTS),$(call part_src,$(p))) $(wildcard include/lambdainvoke/*.h include/lambdainvoke/*.hpp lib/*/*.h lib/*/*/*.h)

.PHONY: amalgamation single
amalgamation: $(BUILD)/lambdainvoke-single-$(VERSION).tar.gz ## the library as one source file, in an archive
	@echo $<

single: $(SINGLE)/lambdainvoke.c

$(SINGLE)/lambdainvoke.c: $(wildcard examples/single-file/*) $(SINGLE_SRC) lib/parts.mk
	$(call say,PY,$@)
	$(Q)$(PYTHON) examples/single-file/amalgamate.py $(@D)

$(BUILD)/lambdainvoke-single-$(VERSION).tar.gz: $(SINGLE)/lambdainvoke.c
	$(Q)tar -C $(SINGLE)/.. --sort=name --owner=0 --group=0 --mtime=@$${SOURCE_DATE_EPOCH:-1767225600} --exclude='*.o' -cf - $(notdir $(SINGLE)) | gzip -9n > $@

# ---- for CMake's find_package, from the same table as the files of pkg-config

CMAKE_FILES := $(O)/lambdainvoke-config.cmake $(O)/lambdainvoke-config-version.cmake
cmake_row = lambdainvoke_part($(1) "$(subst $(space),;,$(call part_uses,$(1)))" "$(subst $(space),;,$(call part_packages,$(1)))")

.PHONY: cmake-files
cmake-files:
	@mkdir -p $(O); for file in $(notdir $(CMAKE_FILES)); do sed -e 's|@VERSION@|$(VERSION)|' -e 's|@INCLUDE@|$(call way,$(LIBDIR)/cmake/lambdainvoke,$(INCLUDEDIR))|' \
	    -e 's|@PARTS@|$(foreach p,$(PARTS_INSTALLED),$(call cmake_row,$(p))\n)|' lib/packaging/$$file.in > $(O)/$$file || exit 1; done

# ---- Python: the package's folder with the library's source in it, as its source archive has it

PYTHON_DIR := $(BUILD)/python

.PHONY: wheel python-source
wheel: python-source ## a wheel of the Python package, with the library in it
	$(Q)$(PYTHON) -m pip wheel -q --disable-pip-version-check --no-deps -w $(BUILD) '$(abspath $(PYTHON_DIR))'
	@ls $(BUILD)/lambdainvoke-$(VERSION)-*.whl

python-source: $(SINGLE)/lambdainvoke.c
	$(Q)rm -rf $(PYTHON_DIR) && mkdir -p $(PYTHON_DIR)/single && cp $(SINGLE)/*.[ch] $(SINGLE)/CMakeLists.txt $(PYTHON_DIR)/single && cp LICENSE $(PYTHON_DIR)
	$(Q)tar -C examples/python --exclude=./build --exclude=./single --exclude='*.so' --exclude='*.egg-info' --exclude=__pycache__ -cf - . | \
	    tar -C $(PYTHON_DIR) -xf -

# ---- Debian's packages: a copy of the sources with lib/packaging/debian as its debian/; what is built already is taken

DEB_DIR := $(BUILD)/deb/lambdainvoke-$(VERSION)
# The packages have the default flags. With other flags, they must not rebuild the caller's objects.
DEB_BUILD := $(if $(filter-out -O2 -g,$(CFLAGS)),$(BUILD)/deb/build,$(O))
DEB_DATE = $(shell date -R -u -d '@$(or $(SOURCE_DATE_EPOCH),$(shell git log -1 --format=%ct 2>/dev/null),1767225600)')

.PHONY: deb
deb: all ## packages for Debian, in build/
	@command -v dh chrpath dpkg-buildpackage >/dev/null || { echo 'debhelper, chrpath or dpkg-dev is missing: make all-deps'; exit 1; }
	$(Q)rm -rf $(BUILD)/deb && mkdir -p $(DEB_DIR) && cp -Rp Makefile LICENSE README.md CHANGELOG.md lambdainvoke.pc.in include lib man examples tests bench .ci $(DEB_DIR)
	$(Q)cp -Rp lib/packaging/debian $(DEB_DIR)/debian && cd $(DEB_DIR)/debian && \
	    sed -e 's|@VERSION@|$(VERSION)|' -e 's|@DATE@|$(DEB_DATE)|' changelog.in > changelog && \
	    { cat copyright.in; sed -n 's/^Copyright (c)/Copyright:/p' ../LICENSE; echo 'License: Expat'; sed -e '1,4d' -e 's/^$$/./' -e 's/^/ /' ../LICENSE; } > copyright
	$(Q)cd $(DEB_DIR) && BUILD='$(abspath $(DEB_BUILD))' DEB_BUILD_OPTIONS='noautodbgsym $(DEB_BUILD_OPTIONS)' MAKEFLAGS= dpkg-buildpackage -b -us -uc -d > ../log 2>&1 || \
	    { tail -n 40 ../log; exit 1; }
	$(Q)mv $(BUILD)/deb/*.deb $(BUILD)
	@ls $(BUILD)/*.deb

# ---- their benches: the one file beside the library as it is installed, the Python package beside a plain call

$(O)/bench/single.o: $(SINGLE)/lambdainvoke.c
	$(call say,CC,$@)
	$(Q)mkdir -p $(@D) && $(CC) -O2 -c -o $@ $<
$(O)/bench/bench_single: $(O)/obj/bench/bench_single.o $(O)/bench/single.o $(CORE_SO)
	$(call say,LD,$@)
	$(Q)$(LINK) -rdynamic -o $@ $(filter %.o,$^) -ldl -lm

PYTHON_NOW = $(if $(wildcard $(VENV)/bin/python),$(abspath $(VENV)/bin/python),$(PYTHON))
BENCH_PYTHON = $(if $(shell $(PYTHON_NOW) -c 'import cffi, greenlet, moto, pytest, setuptools, time_machine; print(1)' 2>/dev/null),$(O)/bench/bench_python)
$(O)/bench/bench_python: python-source bench/bench_python.py
	$(call say,PY,$@)
	$(Q)rm -rf $(@D)/site $(@D)/wheel && mkdir -p $(@D) && $(PYTHON_NOW) -m pip wheel -q --no-build-isolation --no-deps -w $(@D)/wheel $(abspath $(PYTHON_DIR)) && \
	    $(PYTHON_NOW) -m pip install -q --no-deps --target $(@D)/site $(@D)/wheel/*.whl
	$(Q)printf '#!/bin/sh\nPYTHONDONTWRITEBYTECODE=1 PYTHONPATH=%s exec %s %s %s %s %s\n' '$(abspath $(@D))/site' '$(PYTHON_NOW)' '$(abspath bench/bench_python.py)' \
	    '$(abspath $(@D))'/wheel/*.whl '$(abspath examples/python/tests/test_orders.py)' '$(abspath examples/python/shop/tests/test_shop.py)' > $@ && chmod +x $@
