using Quorate.Doors.AccessKeys;
using Quorate.Doors.Audit;
using Quorate.Doors.Aws;
using Quorate.Doors.Http1;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>The one action of STS with which tools check their access key. It uses the form dialect of SQS.</summary>
internal static class StsActions
{
    /// <summary>The version of its API, by which an unsigned form names STS.</summary>
    public const string Version = "2011-06-15";

    private static readonly SqsAction Identity =
        new("GetCallerIdentity", CallType.Reads, AuditClass.Session, IdentifyAsync);

    /// <summary>True if the scope of a request's signature names STS.</summary>
    public static bool IsSigned(HttpRequest head) =>
        SignatureV4.CredentialOf(head)?.Contains("/sts/aws4_request", StringComparison.Ordinal) == true;

    /// <summary>Returns an action.</summary>
    /// <exception cref="AwsException">It is not served.</exception>
    public static SqsAction Find(string name) => name == Identity.Name ? Identity : throw new AwsException(
        "InvalidAction", $"Quorate does not serve the action {SqsErrors.Quote(name)} of STS, only {Identity.Name}.");

    private static ValueTask IdentifyAsync(SqsCall call)
    {
        string user = call.Caller.Name;
        call.Output.Text("Arn", $"arn:aws:iam::{SqsCall.Account}:{(call.Caller.IsOpen ? "root" : $"user/{user}")}");
        call.Output.Text("UserId", call.Caller.IsOpen ? SqsCall.Account : user);
        call.Output.Text("Account", SqsCall.Account);
        return default;
    }
}
