using Xunit;

namespace Quorate.AspNetCore.Tests;

/// <summary>The documents' code is code that compiles. The READMEs' programs run in InstallTests.</summary>
public sealed class SnippetTests
{
    [Fact]
    public void Code_in_documents_compiles() => Documents.AreCompiled("docs/dotnet/aspnetcore.md", atLeast: 10);
}
