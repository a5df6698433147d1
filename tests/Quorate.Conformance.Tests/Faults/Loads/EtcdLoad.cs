using Google.Protobuf;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>Registers, the whole store and watches, through our own client, python3-etcd3 and etcdctl.</summary>
internal sealed class EtcdLoad : Load<EtcdLoad.Client>
{
    private const int Python = 4;
    private const int Etcdctl = 5;
    private const int EtcdctlPauseMilliseconds = 2000; // Each of its calls starts a process.

    private readonly RegisterWorkload _registers;
    private readonly StoreWorkload _store = new();

    public EtcdLoad(LoadScene scene)
        : base(scene, "etcd")
    {
        Adopt(scene.Journal.Store);
        Adopt(scene.Journal.Registers);
        _registers = new RegisterWorkload(scene.Journal);
    }

    protected override int ClientCount => Etcdctl + 1;

    protected override Step[] Probes => [WriteAndReadAsync];

    protected override Step[] FurtherSteps =>
        [UseRegisterAsync, UseRegisterAsync, UseStoreAsync, UseStoreAsync, static (one, _, _) => one.WatchAsync()];

    protected override IEnumerable<Step> FinalReads => _registers.Keys.Select<string, Step>(
        key => (client, _, _) => client.RunAsync(recorded => _registers.ReadAsync(recorded, key)));

    public override async Task ReadEverythingAsync()
    {
        await base.ReadEverythingAsync();
        await Liveness.DemandAgreementAsync(Scene.Cluster);
    }

    protected override Task<Client> ConnectAsync(int index, int[] members, bool isPatient, CancellationToken stop)
    {
        FaultCluster cluster = Scene.Cluster;
        Uri[] endpoints = [.. members.Select(member => cluster.AddressOf(member, ServedProtocol.Etcd))];
        TimeSpan timeout = isPatient ? Liveness.Bound / 2 : TimeSpan.FromSeconds(2 << (index % 4));
        IStoreClient store = (isPatient ? 0 : index) switch
        {
            Python when PythonStoreClient.Unavailable is null =>
                new PythonStoreClient(endpoints[0], caFile: cluster.CaFile, login: cluster.Login),
            Etcdctl when EtcdctlStoreClient.Unavailable is null =>
                new EtcdctlStoreClient(endpoints, caFile: cluster.CaFile, login: cluster.Login),
            _ => new GrpcStoreClient(cluster.Connect(index == 1 ? endpoints[..1] : endpoints, timeout), timeout),
        };
        return Task.FromResult(new Client(Scene, store));
    }

    protected override Task CloseAsync(Client client, bool hasCrashed) => client.CloseAsync();

    private async Task WriteAndReadAsync(Client client, Random random, CancellationToken stop)
    {
        string key = $"r/probe-{Scene.Generation}/{random.Next(3)}";
        await client.RunAsync(recorded => _registers.WriteAsync(recorded, key));
        await client.RunAsync(recorded => _registers.ReadAsync(recorded, key));
    }

    private Task UseRegisterAsync(Client client, Random random, CancellationToken stop) =>
        client.RunAsync(recorded => _registers.StepAsync(recorded, random));

    private Task UseStoreAsync(Client client, Random random, CancellationToken stop) => client.Store is GrpcStoreClient
        ? client.RunAsync(recorded => _store.StepAsync(recorded, random))
        : UseRegisterAsync(client, random, stop);

    /// <summary>Keeps its connection after an unknown outcome, and continues under a new process number.</summary>
    internal sealed class Client(LoadScene scene, IStoreClient store) : IStoreClient
    {
        private readonly CancellationTokenSource _closing = new();
        private Task _watch = Task.CompletedTask;
        private RecordedClient? _recorded;
        private CallFailedException? _failure;

        public string Name => store.Name;

        public IStoreClient Store => store;

        /// <summary>Takes a step, and throws if its call has failed.</summary>
        public async Task RunAsync(Func<RecordedClient, Task> step)
        {
            if (store is EtcdctlStoreClient) { await RealTime.PassAsync(EtcdctlPauseMilliseconds); }
            RecordedClient recorded = _recorded ?? new RecordedClient(this, scene.Journal);
            (_recorded, _failure) = (null, null);
            await step(recorded);
            if (!recorded.IsUsedUp) { _recorded = recorded; }
            if (_failure is not null) { throw new IOException("The call has failed.", _failure); }
        }

        public async Task<IMessage> CallAsync(IMessage request)
        {
            scene.CountOpenCalls(1);
            try
            {
                return await store.CallAsync(await WithPlantedBugAsync(request));
            }
            catch (CallFailedException e)
            {
                _failure = e;
                throw;
            }
            finally
            {
                scene.CountOpenCalls(-1);
            }
        }

        /// <summary>Starts a watch that continues in the background, unless one is running.</summary>
        public Task WatchAsync()
        {
            if (_watch.IsCompleted && store is GrpcStoreClient own)
            {
                _watch = RecordedWatch.RunAsync(own.Typed, scene.Journal, _closing.Token);
            }

            return Task.CompletedTask;
        }

        public async Task CloseAsync()
        {
            using Client disposed = this;
            await _closing.CancelAsync();
            await _watch;
        }

        public void Dispose()
        {
            store.Dispose();
            _closing.Dispose();
        }

        private async Task<IMessage> WithPlantedBugAsync(IMessage request)
        {
            switch (scene.Bug, request)
            {
                case (PlantedBug.Misdirects, PutRequest put):
                    return new PutRequest(put) { Key = ByteString.CopyFromUtf8(scene.Routed(put.Key.ToStringUtf8())) };
                case (PlantedBug.Repeats, PutRequest):
                    await store.CallAsync(request);
                    return request;
                case (PlantedBug.ReadsStale, RangeRequest range):
                    var current = (RangeResponse)await store.CallAsync(range);
                    return new RangeRequest(range) { Revision = current.Kvs[0].ModRevision - 1 };
                default:
                    return request;
            }
        }
    }
}
