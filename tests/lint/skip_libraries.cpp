// SPDX-License-Identifier: Apache-2.0
//
// A plugin that keeps the checks of clang-tidy out of system headers. They
// would spend most of their time there, on findings that are never shown.
#include <clang-tidy/ClangTidyCheck.h>
#include <clang-tidy/ClangTidyModule.h>

#include <vector>

namespace {

using clang::ast_matchers::MatchFinder;

class skip_libraries : public clang::tidy::ClangTidyCheck {
public:
  using ClangTidyCheck::ClangTidyCheck;

  void registerMatchers(MatchFinder* finder) override {
    finder->addMatcher(clang::ast_matchers::translationUnitDecl(), this);
  }

  /// Limits the checks to declarations outside of system headers. clang-tidy
  /// calls this before it visits any declaration.
  void check(const MatchFinder::MatchResult& found) override {
    context_ = found.Context;
    std::vector<clang::Decl*> own;
    for (auto* x : context_->getTranslationUnitDecl()->noload_decls())
      if (!found.SourceManager->isInSystemHeader(x->getLocation()))
        own.push_back(x);
    context_->setTraversalScope(own);
  }

  /// Restores the full scope for the static analyzer, which runs next and
  /// follows calls into libraries.
  void onEndOfTranslationUnit() override {
    context_->setTraversalScope({context_->getTranslationUnitDecl()});
  }

private:
  clang::ASTContext* context_ = nullptr;
};

class checks : public clang::tidy::ClangTidyModule {
public:
  void addCheckFactories(clang::tidy::ClangTidyCheckFactories& all) override {
    all.registerCheck<skip_libraries>("leasehold-skip-libraries");
  }
};

const clang::tidy::ClangTidyModuleRegistry::Add<checks> registered{
  "leasehold", "Skips system headers"};

} // namespace
