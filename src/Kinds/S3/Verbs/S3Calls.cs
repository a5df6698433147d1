using System.CommandLine;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Kv;
using Quorate.S3.Machine;

namespace Quorate.S3.Verbs;

/// <summary>The connection options of one command, and its calls to the commands of the S3 door.</summary>
internal sealed class S3Calls
{
    private readonly EndpointsOption _endpoints = new(defaultKeyspace: S3Kind.Machine.Name);
    private readonly Option<double> _timeout = Common.Timeout();
    private readonly Option<string> _format = Common.Format();

    /// <summary>Adds the options to a command.</summary>
    public S3Calls(Verb verb)
    {
        verb.Add(_endpoints);
        verb.Add(_timeout);
        verb.Add(_format);
    }

    /// <summary>True if the user wants JSON.</summary>
    public bool IsJson(ParseResult parsed) => Common.IsJson(parsed, _format);

    /// <summary>Sends a request, and returns the payload of the reply.</summary>
    public async Task<ReadOnlyMemory<byte>> CallAsync(
        ParseResult parsed, KindCommandRequest request, bool isWrite, CancellationToken stop)
    {
        request.Kind = S3Kind.Machine.Name;
        using RpcClient client = Common.Client(parsed, _endpoints);
        TimeSpan timeout = Common.TimeoutOf(parsed, _timeout);
        return (await VerbCalls.CallAsync(client, Rpcs.KindCommand, request, timeout, isWrite, stop)).Payload.Memory;
    }
}
