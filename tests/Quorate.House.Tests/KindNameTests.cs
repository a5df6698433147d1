using System.Text.RegularExpressions;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.House.Tests;

/// <summary>
/// Shared code asks a kind's descriptors and does not name the kind. Comments, help and messages may mention protocols.
/// </summary>
public sealed partial class KindNameTests
{
    private static readonly string[] Allowed =
    [
        "src/Quorate.Aspire.Hosting/ApplicationModel/QuorateMemberResource.cs", // These two expose each kind's port.
        "src/Quorate.Aspire.Hosting/QuorateBuilderExtensions.cs",
        "src/Quorate.Aws/DynamoDbPartExtensions.cs", // It converts the SDK's items for transactions.
        "src/Quorate.Aws/QuorateAwsExtensions.cs", // The SDK's S3 client needs other settings than the rest.
        "src/Quorate.Client/Consumers/MessageSource.cs", // These eight are the client's API for each kind.
        "src/Quorate.Client/Transactions/DynamoDbPart.cs",
        "src/Quorate.Client/Transactions/DynamoDbValue.cs",
        "src/Quorate.Client/Transactions/KafkaPart.cs",
        "src/Quorate.Client/Transactions/QuorateTransaction.cs",
        "src/Quorate.Client/Transactions/RedisPart.Commands.cs",
        "src/Quorate.Client/Transactions/RedisPart.cs",
        "src/Quorate.Client/Transactions/RedisWrites.cs",
        "src/Quorate.Core/FeatureLevel.Fifth.cs", // The levels of all kinds form one sequence.
        "src/Quorate.Core/FeatureLevel.Sixth.cs",
        "src/Quorate.Core/FeatureLevel.cs",
        "src/Quorate.Server/Doors/DoorTable.cs",
        "src/Quorate.Simulation/Runs/SimKinds.cs",
        "src/Quorate.Templates/templates/aspire/AppHost/Program.cs", // These two are a user's application.
        "src/Quorate.Templates/templates/aspire/Web/Program.cs",
        "src/Quorate.Testing/NodePlace.cs", // These three have the public option of each kind.
        "src/Quorate.Testing/TestCluster.cs",
        "src/Quorate.Testing/TestClusterOptions.cs",
        "src/Quorate/Bench/TransactionBench.cs", // It has an option for each kind that it measures.
        "src/Quorate/Cli/Suggestions.cs", // These three add or suggest the commands and the lessons of kinds.
        "src/Quorate/CommandLine.cs",
        "src/Quorate/Lab/Lessons/Trials/Trial.cs",
        "src/Quorate/Lab/Load/LoadTable.cs", // It lists the load of each kind.
        "src/Quorate/Lab/Transfers/TransferBank.cs", // Its transactions span four kinds.
        "src/Quorate/Migrate/MigrateCommand.cs", // It adds the commands of kinds.
    ];

    [Fact]
    public void Only_the_listed_files_outside_its_folder_name_a_kind() => Assert.Equal(
        Allowed,
        Repository.Sources("src").Where(static file => !file.StartsWith("src/Kinds/", StringComparison.Ordinal))
            .Where(static file => Repository.Kinds.Any(kind => Names(File.ReadAllText(Repository.Path(file)), kind))));

    // The compiler checks this for machines and doors, but all simulations share one project, and so do all commands.
    [Fact]
    public void No_kind_names_another() => Assert.Empty(
        from kind in Repository.Kinds
        from file in Repository.Sources($"src/Kinds/{kind}")
        from other in Repository.Kinds
        where other != kind && Names(File.ReadAllText(Repository.Path(file)), other)
        select $"{file} names {other}");

    [Theory]
    [InlineData("if (id == RedisKind.Machine.Id) { }", true)]
    [InlineData("using Quorate.Redis.Door;", true)]
    [InlineData("""if (kind.Name == "redis") { }""", true)]
    [InlineData("""Open("http://host", _redisPort);""", true)]
    [InlineData("""Fail("A Redis user is needed."); // As in Redis.""", false)]
    [InlineData("Redistribute();", false)]
    public void The_check_tells_code_from_prose(string source, bool names) =>
        Assert.Equal(names, Names(source, "Redis"));

    private static bool Names(string source, string kind)
    {
        string lower = kind.ToLowerInvariant();
        string code = Prose().Replace(source, match => match.Value == $"\"{lower}\"" ? match.Value : " ");
        return Regex.IsMatch(Namesakes().Replace(code, " "), $"({kind}|(?<![A-Za-z]){lower})(?![a-z0-9])");
    }

    // Backups have a client for any S3 service, which is unrelated to the kind. Prng has the fields _s0 to _s3.
    [GeneratedRegex(
        @"\b(Amazon\.?S3\w*|S3(BackupStore|Bucket|Download|Folder|Objects?|Upload)|s3, token\) => s3|_s3)\b")]
    private static partial Regex Namesakes();

    // Line comments, and string and character literals.
    [GeneratedRegex("""//.*|"(\\.|[^"\\\n])*"|'(\\.|[^'\\\n])'""")]
    private static partial Regex Prose();
}
