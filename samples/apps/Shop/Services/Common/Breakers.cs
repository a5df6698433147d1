using System.Collections.Concurrent;
using Polly.CircuitBreaker;

namespace Shop.Common;

/// <summary>The states of this process's circuit breakers, by the address of the instance that each guards.</summary>
internal sealed class Breakers
{
    private readonly ConcurrentDictionary<string, CircuitBreakerStateProvider> _breakers = new();

    public CircuitBreakerStateProvider Track(string address) => _breakers[address] = new();

    public Dictionary<string, CircuitState> States() =>
        _breakers.ToDictionary(static pair => pair.Key, static pair => pair.Value.CircuitState);
}
