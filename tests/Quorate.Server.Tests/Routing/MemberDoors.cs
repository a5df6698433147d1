using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Fixtures;
using Quorate.Node.Peers;
using Quorate.Rpc;
using Quorate.StateMachines;

namespace Quorate.Server.Tests.Routing;

/// <summary>The doors of some members, each with a store of its own, that call each other over real sockets.</summary>
internal sealed class MemberDoors : IAsyncDisposable
{
    private readonly List<EtcdDoor> _doors = [];
    private readonly List<Ways> _ways = [];

    public EtcdDoor this[int member] => _doors[member];

    /// <summary>Opens them; members are numbered from 0, their ids from 0xA0.</summary>
    public static async Task<MemberDoors> Open(
        int count, Func<RpcServerOptions, RpcServerOptions>? changeFirst = null, DoorHostOptions? firstHost = null, MachineKind? kind = null, Func<FakeNode, IFrontDoor>? beside = null)
    {
        var members = new MemberDoors();
        for (int i = 0; i < count; i++) { members._ways.Add(new Ways(IdOf(i), members._ways)); }
        for (int i = 0; i < count; i++)
        {
            var node = new FakeNode(kind) { Node = IdOf(i), CallConnections = members._ways[i] };
            members._doors.Add(await EtcdDoor.Open(i == 0 ? changeFirst : null, i == 0 ? firstHost : null, beside?.Invoke(node), node));
        }

        return members;
    }

    public static NodeId IdOf(int member) => new(0xA0 + (ulong)member);

    /// <summary>How often others have connected to a member.</summary>
    public int ConnectionsTo(int member) => _ways[member].Taken;

    /// <summary>A member dies, as far as the others see.</summary>
    public void Cut(int member) => _ways[member].Cut();

    public async ValueTask DisposeAsync()
    {
        foreach (EtcdDoor door in _doors) { await door.DisposeAsync(); }
    }

    private sealed class Ways(NodeId self, List<Ways> all) : ICallConnections
    {
        private readonly ConcurrentBag<Socket> _sockets = [];
        private volatile Action<CallConnection>? _taker;

        public ImmutableArray<NodeId> Peers => [.. all.Select(static way => way.Self).Where(other => other != self)];

        public int Taken => _sockets.Count;

        public Action<CallConnection>? AcceptHandler
        {
            set => _taker = value;
        }

        private NodeId Self => self;

        public CallConnection? Connect(NodeId peer)
        {
            Ways other = all.Single(way => way.Self == peer);
            if (other._taker is not { } taker) { return null; }
            using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
            listener.Listen();
            var near = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            near.Connect(listener.LocalEndPoint!);
            Socket far = listener.Accept();
            far.NoDelay = true;
            other._sockets.Add(far);
            taker(new CallConnection(self, far, new NetworkStream(far, ownsSocket: true)));
            return new CallConnection(peer, near, new NetworkStream(near, ownsSocket: true));
        }

        public void Cut()
        {
            _taker = null;
            foreach (Socket socket in _sockets) { socket.Close(timeout: 0); }
        }
    }
}
