using System.CommandLine;
using Quorate.Bench.Signed;
using Quorate.Cli;
using Quorate.S3.Door;

namespace Quorate.S3.Verbs;

/// <summary><c>quorate s3</c>.</summary>
internal static class S3Command
{
    /// <summary>Creates the command.</summary>
    public static Command Create() => new Verb(
        "s3", "Administer an S3 keyspace. Without --keyspace, the commands use the keyspace s3. "
        + "For access keys, see 'quorate user key'.",
        "quorate s3 status", "quorate s3 check")
    {
        AccessKeyCommands.CreateAlias("s3", "s3"),
        StorageCommands.Status(),
        StorageCommands.Check(),
        StorageCommands.GiveUp(),
        new SignedBenchCommand(new S3DoorKind(), "bucket", 4096, static plan => new ObjectLoad(plan)).Create(),
    };
}
