using System.Globalization;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text;
using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Conformance.Tests.Faults;

// What an operator asks the cluster, and does to its machines.
internal sealed partial class FaultCluster
{
    private static readonly TimeSpan AnswerTime = TimeSpan.FromSeconds(8);

    // A new member reaches nobody, only members that have not applied its addition, or not even the earlier removal.
    private static readonly string[] JoinRefusals =
        ["cannot fetch cluster info", "member count is unequal", "has already been bootstrapped"];

    private readonly SemaphoreSlim _repairs = new(1);
    private readonly Lazy<RpcClient>[] _adminClients;
    private readonly Lazy<HttpClient> _http;
    private readonly bool[] _wasErased;

    public Standstill Standstill { get; } = new();

    /// <summary>True while the operator restarts the members one by one with another build.</summary>
    public bool IsUpgrading { get; set; }

    /// <summary>True while the cluster may follow the rules of <see cref="LastRelease"/>.</summary>
    public bool HasOldFeatureLevel { get; set; }

    /// <summary>The suite's own writes. They exist only with <see cref="FaultNeeds.Marks"/>.</summary>
    public Marks Marks { get; }

    /// <summary>A client for the members' HTTP APIs, with the cluster's login.</summary>
    public HttpClient Http => _http.Value;

    /// <summary>Held while a power cut or an operator replaces the contents of a disk.</summary>
    public Lock DiskLock { get; } = new();

    /// <summary>
    /// Takes the right to destroy one member's data, which nobody else has until the result is disposed. The holder
    /// keeps it until the data is safe again.
    /// </summary>
    /// <returns>Null if another fault has it.</returns>
    public IDisposable? TryBeginRepair() => _repairs.Wait(0) ? new Undo(() => _repairs.Release()) : null;

    /// <summary>
    /// Kills a member that is kept down, and empties its disk. It will start as a member that was added.
    /// </summary>
    public void Erase(int node)
    {
        Kill(node);
        lock (DiskLock)
        {
            foreach (FileSystemInfo entry in new DirectoryInfo(DataDirectoryOf(node)).GetFileSystemInfos())
            {
                if (entry is DirectoryInfo folder) { folder.Delete(recursive: true); }
                else { entry.Delete(); }
            }

            if (_loopDisks.Length > 0) { Tool.Run("sync", ["--file-system", DataDirectoryOf(node)]).Succeeded(); }
        }

        _wasErased[node] = true;
    }

    public string PeerUrlOf(int node) => UrlOf(node, "http", PeerPort);

    /// <summary>Asks the members that serve, in random order. Returns null if none answers.</summary>
    public async Task<TResponse?> AskAsync<TRequest, TResponse>(Rpc<TRequest, TResponse> rpc, TRequest request)
        where TRequest : class, IMessage<TRequest>, new()
        where TResponse : class, IMessage<TResponse>, new()
    {
        foreach (int node in Enumerable.Range(0, Shape.Members).Where(IsServing).Shuffle())
        {
            try
            {
                return await _adminClients[node].Value.CallAsync(rpc, request, AnswerTime);
            }
            catch (RpcFailure)
            {
                // The member is down or cut off.
            }
        }

        return null;
    }

    /// <summary>Returns the sum of all series of a member's metric, or null if the member does not answer.</summary>
    public async Task<double?> TryReadMetricAsync(int node, string name)
    {
        try
        {
            string page = await Http.GetStringAsync(new Uri(AddressOf(node, ServedProtocol.Transactions), "/metrics"));
            return page.Split('\n').Where(line => line.StartsWith(name, StringComparison.Ordinal))
                .Sum(static line => double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>The node that has a member's name.</summary>
    public static int NodeOf(MemberPlacement member) => int.Parse(member.Name[1..], CultureInfo.InvariantCulture);

    // The operator starts such a member again, and the operation fails if it never joins.
    private bool CouldNotJoin(int node, string log) =>
        _wasErased[node] && _repairs.CurrentCount == 0 && log.Split('\n').Any(static line =>
            line.Contains("event=start-failed", StringComparison.Ordinal) && JoinRefusals.Any(line.Contains));

    private HttpClient NewHttpClient()
    {
        var handler = new SocketsHttpHandler { UseProxy = false, SslOptions = NewTlsOptions() ?? new() };
        var client = new HttpClient(handler) { Timeout = 2 * AnswerTime };
        client.DefaultRequestHeaders.Authorization = Login is null ? null : new AuthenticationHeaderValue(
            "Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{Login.User}:{Login.Password}")));
        return client;
    }
}
