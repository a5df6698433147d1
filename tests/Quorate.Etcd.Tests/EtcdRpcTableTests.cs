using System.Text.RegularExpressions;
using Google.Protobuf.Reflection;
using Quorate.Admin;
using Quorate.Etcd.Door;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;
using Xunit;

namespace Quorate.Etcd.Tests;

/// <summary>The table of RPCs against the protocol, and the documentation against the table.</summary>
public partial class EtcdRpcTableTests
{
    private static readonly PortServices Services = EtcdApi.With(AdminService.Describe());

    [Fact]
    public void Every_line_is_an_rpc_of_etcd_with_its_own_request()
    {
        foreach (UnaryRpc rpc in Services.Rpcs.All)
        {
            MethodDescriptor method = MethodOf(rpc.Path);
            Assert.Equal(method.InputType, rpc.RequestType);
            Assert.False(method.IsClientStreaming || method.IsServerStreaming, rpc.Path);
        }

        foreach (StreamRpc rpc in Services.Rpcs.Streams)
        {
            MethodDescriptor method = MethodOf(rpc.Path);
            Assert.Equal(method.InputType, rpc.RequestType);
            Assert.True(method.IsServerStreaming, rpc.Path);
        }
    }

    [Fact]
    public void The_page_about_etcd_lists_what_is_served_and_nothing_else()
    {
        string page = File.ReadAllText(Path.Combine(Repository(), "docs", "protocols", "etcd-reference.md"));
        IEnumerable<string> listed = Row().Matches(page).Select(match => $"{match.Groups[1].Value} {match.Groups[2].Value}");
        IEnumerable<string> served = Services.Rpcs.All.Select(rpc => $"{rpc.Path} {rpc.JsonPath ?? "-"}")
            .Concat(Services.Rpcs.Streams.Select(rpc => $"{rpc.Path} {rpc.JsonPath ?? "-"}"));
        Assert.Equal(served.Order(), listed.Order());
    }

    private static MethodDescriptor MethodOf(string path)
    {
        string[] parts = path.Split('/');
        FileDescriptor[] files =
        [
            RpcReflection.Descriptor, LockReflection.Descriptor, ElectionReflection.Descriptor,
            KeyspaceReflection.Descriptor, PlacementReflection.Descriptor, AccessReflection.Descriptor,
            ScheduleReflection.Descriptor, RecoveryReflection.Descriptor, RestoreReflection.Descriptor,
            ExposureReflection.Descriptor, HealthReflection.Descriptor, TransactionsReflection.Descriptor,
            SeedReflection.Descriptor, ResetReflection.Descriptor,
        ];
        MethodDescriptor? method = files.SelectMany(static file => file.Services)
            .SingleOrDefault(service => service.FullName == parts[1])?.FindMethodByName(parts[2]);
        Assert.True(method is not null, path);
        return method;
    }

    private static string Repository()
    {
        string directory = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(directory, "Quorate.slnx")))
        {
            directory = Path.GetDirectoryName(directory) ?? throw new InvalidOperationException("not in the repository");
        }

        return directory;
    }

    [GeneratedRegex(@"^\| `(/[\w.]+/\w+)` \| `(/v3/[^`]+|-)` \|", RegexOptions.Multiline)]
    private static partial Regex Row();
}
