using System.Globalization;
using Quorate.Core;
using Xunit;

namespace Quorate.Redis.Tests;

public sealed class GeoTests
{
    private readonly StructuresHarness _redis = new();

    // Replies as redis-server 7.0.15 gives them.
    [Theory]
    [InlineData("GEOADD g 13.361389 38.115556 Palermo 15.087269 37.502669 Catania => :2", "GEODIST g Palermo Catania km => $8 166.2742", "GEODIST g Palermo x => $-1", "GEOHASH g Palermo x => *2 $11 sqc8b49rny0 $-1", "GEOPOS g x => *1 *-1", "GEOSEARCH g FROMLONLAT 15 37 BYRADIUS 200 km ASC => *2 $7 Catania $7 Palermo", "GEOSEARCH g FROMMEMBER Palermo BYBOX 10 10 km WITHDIST => *1 *2 $7 Palermo $6 0.0000")]
    [InlineData("GEOADD g NX 1 1 a => :1", "GEOADD g XX CH 2 2 a 3 3 b => :1", "GEOADD g NX XX 1 1 a => -ERR syntax error", "GEOADD g 1 1 a 2 => -ERR syntax error", "GEOADD g 181 1 a => -ERR invalid longitude,latitude pair 181.000000,1.000000", "GEODIST g a a cm => -ERR unsupported unit provided. please use M, KM, FT, MI", "GEORADIUS g 200 0 x m => -ERR invalid longitude,latitude pair 200.000000,0.000000", "GEORADIUS g 2 2 1 km STORE d => :1", "ZCARD d => :1", "GEOSEARCHSTORE d g FROMLONLAT 80 80 BYRADIUS 1 m => :0", "EXISTS d => :0")]
    public void Commands_answer_as_redis_does(params string[] steps) => Steps.Run(_redis, steps);

    // Goal: all points of a shape are found, and no other, wherever on the earth it lies.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [Trait("Category", "Slow")]
    public void A_search_finds_what_a_look_at_each_point_finds(ulong seed)
    {
        var random = new Prng(seed);
        string[] points = [.. Enumerable.Range(0, 300).Select(i => string.Create(CultureInfo.InvariantCulture, $"{(random.Below(3_600_000) / 10000.0) - 180:F4} {(random.Below(1_700_000) / 10000.0) - 85:F4} p{i}"))];
        _redis.Do($"GEOADD g {string.Join(' ', points)}");
        for (int i = 0; i < 200; i++)
        {
            string center = $"FROMMEMBER p{random.Below(300)}";
            double radius = 1 << random.Below(25);
            string[] all = _redis.Do($"GEOSEARCH g {center} BYRADIUS 30000000 m WITHDIST").Split(' '); // *300, then of each: *2 $n member $n distance.
            int near = Enumerable.Range(0, 300).Count(j => double.Parse(all[(5 * j) + 5], CultureInfo.InvariantCulture) <= radius);
            Assert.Equal($"*{near}", _redis.Do($"GEOSEARCH g {center} BYRADIUS {radius} m").Split(' ')[0]);
        }
    }
}
