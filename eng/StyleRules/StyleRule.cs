using System.Collections.Immutable;
using System.Reflection;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;

namespace Quorate.StyleRules;

/// <summary>
/// Runs one of the SDK's style analyzers. The compiler runs all of them, also those whose rules are off, and the one for
/// "var" binds every declaration again. That doubles the time of a build. So the gate loads only the analyzers of the
/// rules that .editorconfig enforces. <c>StyleRuleTests</c> compares the two lists.
/// </summary>
internal abstract class StyleRule(string id) : DiagnosticAnalyzer
{
    private static readonly DiagnosticAnalyzer[] OfTheSdk =
    [
        .. from file in Directory.GetFiles(
               typeof(StyleRule).Assembly.GetCustomAttribute<AssemblyMetadataAttribute>()!.Value!, "*.CodeStyle.dll")
           from analyzer in new AnalyzerFileReference(file, new Loader()).GetAnalyzers(LanguageNames.CSharp)
           select analyzer,
    ];

    private readonly DiagnosticAnalyzer _analyzer =
        OfTheSdk.Single(analyzer => analyzer.SupportedDiagnostics.Any(rule => rule.Id == id));

    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics => _analyzer.SupportedDiagnostics;

    public override void Initialize(AnalysisContext context) => _analyzer.Initialize(context);

    private sealed class Loader : IAnalyzerAssemblyLoader
    {
        public void AddDependencyLocation(string fullPath)
        {
        }

        public Assembly LoadFromPath(string fullPath) => Assembly.LoadFrom(fullPath);
    }
}

[DiagnosticAnalyzer(LanguageNames.CSharp)]
internal sealed class UnnecessaryUsings() : StyleRule("IDE0005");

[DiagnosticAnalyzer(LanguageNames.CSharp)]
internal sealed class Braces() : StyleRule("IDE0011");

[DiagnosticAnalyzer(LanguageNames.CSharp)]
internal sealed class AccessibilityModifiers() : StyleRule("IDE0040");

[DiagnosticAnalyzer(LanguageNames.CSharp)]
internal sealed class ReadonlyFields() : StyleRule("IDE0044");

// This analyzer also reports IDE0052.
[DiagnosticAnalyzer(LanguageNames.CSharp)]
internal sealed class UnusedMembers() : StyleRule("IDE0051");

[DiagnosticAnalyzer(LanguageNames.CSharp)]
internal sealed class UsingPlacement() : StyleRule("IDE0065");

[DiagnosticAnalyzer(LanguageNames.CSharp)]
internal sealed class FileScopedNamespaces() : StyleRule("IDE0161");

[DiagnosticAnalyzer(LanguageNames.CSharp)]
internal sealed class Naming() : StyleRule("IDE1006");
