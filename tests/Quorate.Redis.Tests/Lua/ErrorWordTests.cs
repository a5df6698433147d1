using Xunit;

namespace Quorate.Redis.Tests.Lua;

/// <summary>What scripts do wrong, and how Redis puts it.</summary>
public sealed class ErrorWordTests
{
    [Fact]
    public void Errors_are_worded_as_redis_words_them() => Snippets.Check("""
        local f=function() error('x',2) end f()
          => error ERR user_script:1: x | @user_script:1
        return nil+1
          => error ERR user_script:1: attempt to perform arithmetic on a nil value | @user_script:1
        local x x()
          => error ERR user_script:1: attempt to call local 'x' (a nil value) | @user_script:1
        local x x.y=1
          => error ERR user_script:1: attempt to index local 'x' (a nil value) | @user_script:1
        return x.y.z
          => error ERR user_script:1: Script attempted to access nonexistent global variable 'x' | @user_script:1
        return string.x.y
          => error ERR user_script:1: attempt to index field 'x' (a nil value) | @user_script:1
        return ('x').y.z
          => error ERR user_script:1: attempt to index field 'y' (a nil value) | @user_script:1
        return ('x'):bad()
          => error ERR user_script:1: attempt to call method 'bad' (a nil value) | @user_script:1
        return string.bad()
          => error ERR user_script:1: attempt to call field 'bad' (a nil value) | @user_script:1
        local t={} t.a.b=1
          => error ERR user_script:1: attempt to index field 'a' (a nil value) | @user_script:1
        local t={} t.a.b.c=1
          => error ERR user_script:1: attempt to index field 'a' (a nil value) | @user_script:1
        local t={} t:foo()
          => error ERR user_script:1: attempt to call method 'foo' (a nil value) | @user_script:1
        return {}..'x'
          => error ERR user_script:1: attempt to concatenate a table value | @user_script:1
        return 1<'2'
          => error ERR user_script:1: attempt to compare number with string | @user_script:1
        return {}<{}
          => error ERR user_script:1: attempt to compare two table values | @user_script:1
        return nil<1
          => error ERR user_script:1: attempt to compare nil with number | @user_script:1
        return #nil
          => error ERR user_script:1: attempt to get length of a nil value | @user_script:1
        return -{}
          => error ERR user_script:1: attempt to perform arithmetic on a table value | @user_script:1
        return {} + 1
          => error ERR user_script:1: attempt to perform arithmetic on a table value | @user_script:1
        local a='x' return a+1
          => error ERR user_script:1: attempt to perform arithmetic on local 'a' (a string value) | @user_script:1
        return 'abc'+1
          => error ERR user_script:1: attempt to perform arithmetic on a string value | @user_script:1
        local t={} t[nil]=1
          => error ERR user_script:1: table index is nil | @user_script:1
        local t={} t[0/0]=1
          => error ERR user_script:1: table index is NaN | @user_script:1
        return math.floor('x')
          => error ERR user_script:1: bad argument #1 to 'floor' (number expected, got string) | @user_script:1
        return math.floor()
          => error ERR user_script:1: bad argument #1 to 'floor' (number expected, got no value) | @user_script:1
        return ('x'):rep()
          => error ERR user_script:1: bad argument #1 to 'rep' (number expected, got no value) | @user_script:1
        return string.rep()
          => error ERR user_script:1: bad argument #1 to 'rep' (string expected, got no value) | @user_script:1
        return string.rep('x',{})
          => error ERR user_script:1: bad argument #2 to 'rep' (number expected, got table) | @user_script:1
        return pcall(string.rep)
          => nil
        return {pcall(string.rep)}
          => [nil, 'bad argument #1 to '?' (string expected, got no value)']
        return {pcall(error)}
          => [nil]
        return {pcall(error,'x')}
          => [nil, 'x']
        return {pcall(function() error('x') end)}
          => [nil, 'user_script:1: x']
        return {pcall(function() local x=nil; x.y=1 end)}
          => [nil, 'user_script:1: attempt to index local 'x' (a nil value)']
        return setmetatable(1,{})
          => error ERR user_script:1: bad argument #1 to 'setmetatable' (table expected, got number) | @user_script:1
        return tonumber()
          => error ERR user_script:1: bad argument #1 to 'tonumber' (value expected) | @user_script:1
        return tonumber('10',99)
          => error ERR user_script:1: bad argument #2 to 'tonumber' (base out of range) | @user_script:1
        return tostring()
          => error ERR user_script:1: bad argument #1 to 'tostring' (value expected) | @user_script:1
        return ipairs()
          => error ERR user_script:1: bad argument #1 to 'ipairs' (table expected, got no value) | @user_script:1
        for i=1,'x' do end
          => error ERR user_script:1: 'for' limit must be a number | @user_script:1
        for i='a',2 do end
          => error ERR user_script:1: 'for' initial value must be a number | @user_script:1
        for i=1,2,{} do end
          => error ERR user_script:1: 'for' step must be a number | @user_script:1
        for i=1,2,0 do return i end
          => nil
        for k in 5 do end
          => error ERR user_script:1: attempt to call a number value | @user_script:1
        return table.concat({1,{},3})
          => error ERR user_script:1: invalid value (table) at index 2 in table for 'concat' | @user_script:1
        return table.concat({1,2,3},',',1,5)
          => error ERR user_script:1: invalid value (nil) at index 4 in table for 'concat' | @user_script:1
        return unpack({},1,8000)
          => error ERR user_script:1: too many results to unpack | @user_script:1
        return unpack({},1,7990)
          => nil
        return #{unpack({},1,7995)}
          => :0
        return select('#',unpack({},1,7990))
          => :7990
        return string.format('%d','x')
          => error ERR user_script:1: bad argument #2 to 'format' (number expected, got string) | @user_script:1
        return string.format('%y',1)
          => error ERR user_script:1: invalid option '%y' to 'format' | @user_script:1
        return string.format('%d')
          => error ERR user_script:1: bad argument #2 to 'format' (no value) | @user_script:1
        local function f() return 1+f() end f()
          => error ERR user_script:1: stack overflow | @user_script:1
        local n=0 local function f() n=n+1 return 1+f() end pcall(f) return n
          => :19997
        local n=0 local function f() n=n+1 pcall(f) end f() return n
          => :199
        local n=0 local function f() n=n+1 local a,b=pcall(f) if not a then error(b,0) end end local a,b=pcall(f) return {n,b}
          => [:198, 'C stack overflow']
        local n=0 local t t=setmetatable({},{__index=function(t,k) n=n+1 return t[k+1] end}) local a,b=pcall(function() return t[1] end) return {n,b}
          => [:197, 'user_script:1: C stack overflow']
        local n=0 local function f() n=n+1 string.gsub('a','a',f) end local a,b=pcall(f) return {n,b}
          => [:198, 'C stack overflow']
        local t={} for i=1,250 do t=setmetatable({},{__index=t}) end return {pcall(function() return t.x end)}
          => [nil, 'user_script:1: loop in gettable']
        local t=setmetatable({},{}) getmetatable(t).__index=t return {pcall(function() return t.x end)}
          => [nil, 'user_script:1: loop in gettable']
        local t=setmetatable({},{}) getmetatable(t).__newindex=t return {pcall(function() t.x=1 end)}
          => [nil, 'user_script:1: loop in settable']
        return coroutine.wrap(function() error('x') end)()
          => error ERR user_script:1: user_script:1: x | @user_script:1
        coroutine.wrap(function() error('x') end)()
          => error ERR user_script:1: user_script:1: x | @user_script:1
        return {coroutine.resume(coroutine.create(function() error('x') end))}
          => [nil, 'user_script:1: x']
        return {coroutine.resume(coroutine.create(function() coroutine.yield(1,2) end))}
          => [:1, :1, :2]
        coroutine.yield(1)
          => error ERR attempt to yield across metamethod/C-call boundary | @user_script:1
        return {pcall(coroutine.yield,1)}
          => [nil, 'attempt to yield across metamethod/C-call boundary']
        return coroutine.wrap(function() return pcall(coroutine.yield,1) end)()
          => nil
        return {coroutine.wrap(function() return {pcall(coroutine.yield,1)} end)()}
          => [[nil, 'attempt to yield across metamethod/C-call boundary']]
        return {coroutine.wrap(function() local t=setmetatable({},{__index=function() coroutine.yield(5) end}) return t.x end)()}
          => error ERR user_script:1: attempt to yield across metamethod/C-call boundary | @user_script:1
        local c=coroutine.create(function() end) coroutine.resume(c) return {coroutine.resume(c)}
          => [nil, 'cannot resume dead coroutine']
        local c c=coroutine.create(function() return coroutine.resume(c) end) return {coroutine.resume(c)}
          => [:1, nil, 'cannot resume running coroutine']
        return {tostring(coroutine.running())}
          => ['nil']
        return {xpcall(function() error('x') end, function(e) return e..'!' end)}
          => [nil, 'user_script:1: x!']
        return {xpcall(function() error('x') end, function(e) error('y') end)}
          => [nil, 'error in error handling']
        return {xpcall(function() local x x() end, function(e) error('y') end)}
          => [nil, 'error in error handling']
        return {xpcall(function() error('x') end, 5)}
          => [nil, 'error in error handling']
        return {xpcall(error)}
          => error ERR user_script:1: bad argument #2 to 'xpcall' (value expected) | @user_script:1
        return {select(0)}
          => error ERR user_script:1: bad argument #1 to 'select' (index out of range) | @user_script:1
        return {select(-1,1,2,3)}
          => [:3]
        return {select(-5,1,2,3)}
          => error ERR user_script:1: bad argument #1 to 'select' (index out of range) | @user_script:1
        return {math.random(0)}
          => error ERR user_script:1: bad argument #1 to 'random' (interval is empty) | @user_script:1
        return {math.random(5,1)}
          => error ERR user_script:1: bad argument #2 to 'random' (interval is empty) | @user_script:1
        return {tostring(1e15),tostring(123456789012345),tostring(1e14),tostring(1e100),tostring(0.1),tostring(-1.5e-10),tostring(2^53),tostring(1e-5),tostring(0.0001)}
          => ['1e+15', '1.2345678901234e+14', '1e+14', '1e+100', '0.1', '-1.5e-10', '9.007199254741e+15', '1e-05', '0.0001']
        return {tostring(tonumber('zz',36)),tostring(tonumber('-ff',16)),tostring(tonumber('8',8)),tostring(tonumber('1e1',16)),tostring(tonumber('0x1f',16)),tostring(tonumber(' 11 ',2)),tostring(tonumber('ffffffffffffffffffff',16)),tostring(tonumber(10,10)),tostring(tonumber(10,16)),tostring(tonumber('1.5',10))}
          => ['1295', '1.844674407371e+19', 'nil', '481', '31', '3', '1.844674407371e+19', '10', '16', '1.5']
        return {tostring(5%-3),tostring(-5%3),tostring(5%0),tostring(-1%math.huge),tostring(5.5%2),tostring(1%math.huge),tostring(-5%-3)}
          => ['-1', '1', '-nan', '-nan', '1.5', '-nan', '-2']
        return {#{1,nil,3},#{nil,nil,3},#{1,2,nil,4},#{nil},#{1,nil},#{n=1,nil,2}}
          => [:3, :3, :4, :0, :1, :2]
        local t={1,2,3,4,5} t[3]=nil local a=#t t[5]=nil return {a,#t}
          => [:5, :2]
        local t={} t[1]=1 t[2]=2 t[4]=4 return #t
          => :4
        local t={} t[1]=1 t[2]=2 t[3]=3 t[5]=5 return #t
          => :3
        local t={} for i=1,10 do t[i]=i end t[5]=nil t[10]=nil return #t
          => :9
        local function f(...) return arg.n end return f(1,2)
          => :2
        local function f(...) local a=... return arg end return f(1,2)
          => nil
        local function f(...) return type(arg) end return f(1,2)
          => 'table'
        return type(arg)
          => error ERR user_script:1: Script attempted to access nonexistent global variable 'arg' | @user_script:1
        local a = 0; local b = -0; return tostring(1/b)
          => 'inf'
        local b = -0; return tostring(1/b)
          => '-inf'
        local a={} a[1],a[2],a[3]=1,2 return #a
          => :2
        local i=1 local a={} i,a[i]=i+1,20 return {i,a[1],a[2]}
          => [:2, :20]
        return #'\0\0x'
          => :3
        return {"a\10
          => -ERR Error compiling script (new function): user_script:1: unfinished string near '<eof>'
        b",'\65\066','\x'}
          => -ERR Error compiling script (new function): user_script:1: unfinished string near '<eof>'
        return {0x10,0xA,0xfF,1e2,.5,3.,5e+2}
          => [:16, :10, :255, :100, :0, :3, :500]
        return {2^3^2,-2^2,not 1==2,1 ..2,'a'..'b'=='ab'}
          => [:512, :-4, nil, '12', :1]
        return {1 and 2,nil and 1,false or 3,nil or false,1 or error()}
          => [:2]
        return {"10"+5,"0x10"*2,"3"*"4",10 ..20}
          => [:15, :32, :12, '1020']
        """);
}
