using Xunit;

namespace Quorate.Client.Tests;

/// <summary>The documents' code is code that compiles.</summary>
public sealed class SnippetTests
{
    [Theory]
    [InlineData("docs/dotnet/client.md", 10, "Snippets.cs")]
    [InlineData("docs/dotnet/aws.md", 1, "AwsFailoverTests.cs")]
    [InlineData("README.md", 1, "../Quorate.Conformance.Tests/Transactions/TransactionSnippets.cs")]
    [InlineData("docs/transactions.md", 1, "../Quorate.Conformance.Tests/Transactions/TransactionSnippets.cs")]
    [InlineData("docs/protocols/queues.md", 1, "../../samples/HelloQueue/Program.cs")]
    [InlineData("docs/dotnet/workflows.md", 3, "WorkflowSnippets.cs")]
    [InlineData("src/Quorate.Workflows/README.md", 1, "../../samples/Workflow/Program.cs")]
    public void Code_in_documents_compiles(string document, int atLeast, string source) => Documents.AreCompiled(document, atLeast, source);
}
