# release.mk - the files of a release, and the tag of the npm package. RELEASING.md has the procedure.

RELEASE := $(BUILD)/release

.PHONY: release npm-tag
release: ## the source archive, the single file, the wheels, the npm package and their checksums, in build/release
	@changes=$$(git status --porcelain) && [ -z "$$changes" ] || { echo 'make release needs a git clone in which all changes are committed'; exit 1; }
	$(Q)rm -rf $(RELEASE) && mkdir -p $(RELEASE)
	+$(Q)$(MAKE) --no-print-directory $(PARALLEL) dist amalgamation node
	+$(Q)$(MAKE) --no-print-directory $(PARALLEL) WHEEL_DIR='$(RELEASE)' wheels server-wheel
	$(Q)cp $(addprefix $(BUILD)/lambdainvoke-,$(VERSION).tar.gz single-$(VERSION).tar.gz $(VERSION).tgz) $(RELEASE)
	$(Q)cd $(RELEASE) && sha256sum lambdainvoke* > SHA256SUMS && cat SHA256SUMS

# With -j, npm-tag waits for a release that the same command builds.
npm-tag: $(filter release,$(MAKECMDGOALS)) ## commit the npm package of build/release under the tag npm-vVERSION, for npm install git+URL#TAG
	$(Q)sh lib/packaging/npm-tag.sh $(RELEASE)/lambdainvoke-$(VERSION).tgz npm-v$(VERSION)
